package sns

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sqsgate/codec"
	"sqsgate/gateway/api"
	"sqsgate/gateway/sns/filter"
)

// Names of the topic and subscription attributes that have an effect or a default.
const (
	AttrContentBased       = "ContentBasedDeduplication"
	AttrDeliveryPolicy     = "DeliveryPolicy"
	AttrDisplayName        = "DisplayName"
	AttrFifoTopic          = "FifoTopic"
	AttrFilterPolicy       = "FilterPolicy"
	AttrFilterPolicyScope  = "FilterPolicyScope"
	AttrMaximumMessageSize = "MaximumMessageSize"
	AttrPolicy             = "Policy"
	AttrRaw                = "RawMessageDelivery"
	AttrRedrivePolicy      = "RedrivePolicy"
	AttrThroughputScope    = "FifoThroughputScope"

	// AttrYdbTopic is an extension: the existing YDB topic or changefeed that an SNS topic serves.
	AttrYdbTopic = "YdbTopic"

	// AttrEndpoint and AttrPrincipal are stored with a subscription, but clients cannot set them.
	AttrEndpoint  = "Endpoint"
	AttrPrincipal = "SubscriptionPrincipal"
)

// Bounds of attribute values, in bytes.
const (
	maxPolicyBytes = 30 << 10 // AWS's limit for a topic's Policy
	maxTextBytes   = MaxARNBytes
)

// apply returns the attributes that result from applying the changes to the current attributes. The function check
// returns the value to store, or "" to remove the attribute.
func apply(set, current map[string]string, check func(name, value string) (string, error)) (map[string]string, error) {
	all := merged(current, nil)
	for _, name := range slices.Sorted(maps.Keys(set)) {
		value, err := check(name, set[name])
		if err != nil {
			return nil, err
		}
		all[name] = value
		if value == "" {
			delete(all, name)
		}
	}
	return all, nil
}

// sameValues reports whether two sets of attributes agree on the attributes that the request names. JSON documents
// are compared by content.
func sameValues(asked, a, b map[string]string) bool {
	for name := range asked {
		if a[name] == b[name] {
			continue
		}
		if !strings.HasSuffix(name, "Policy") || !sameJSON(a[name], b[name]) {
			return false
		}
	}
	return true
}

// The checks below accept an empty value, which removes the attribute.

func checkBool(name, value string) (string, error) {
	if lower := strings.ToLower(value); lower == "" || lower == "true" || lower == "false" {
		return lower, nil
	}
	return "", Invalid("%s: Invalid value [%.256s]. Must be true or false.", name, value)
}

func checkOneOf(name, value string, allowed ...string) (string, error) {
	if value != "" && !slices.Contains(allowed, value) {
		return "", Invalid("%s: Invalid value [%.256s]. Please use either %s", name, value, strings.Join(allowed, " or "))
	}
	return value, nil
}

func checkRange(name, value string, low, high int) (string, error) {
	if value == "" {
		return "", nil
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < low || n > high {
		return "", Invalid("%s: Invalid value [%.256s]. Must be an integer from %d to %d.", name, value, low, high)
	}
	return strconv.Itoa(n), nil
}

func checkText(name, value string, maxBytes int) (string, error) {
	switch {
	case len(value) > maxBytes:
		return "", Invalid("%s: the value is longer than %d bytes.", name, maxBytes)
	case !codec.ValidBody([]byte(value)):
		return "", Invalid("%s: the value has invalid characters.", name)
	}
	return value, nil
}

// checkDocument checks a JSON object and removes its white space.
func checkDocument(name, value string, maxBytes int) (string, error) {
	if _, err := checkText(name, value, maxBytes); err != nil || value == "" {
		return "", err
	}
	var compact bytes.Buffer
	if json.Compact(&compact, []byte(value)) != nil || compact.Bytes()[0] != '{' {
		return "", Invalid("%s: failed to parse JSON.", name)
	}
	return compact.String(), nil
}

// checkQueueAttribute checks a sqsgate-specific SNS attribute that follows the rules of the queue
// attribute of that name.
func checkQueueAttribute(name, value string) (string, error) {
	if value == "" {
		return "", nil
	}
	stored, err := api.CheckQueueAttributes(map[string]string{name: value}, nil, false)
	if err != nil {
		return "", Invalid("%s: %s", name, err)
	}
	return stored[name], nil
}

// checkUnsupported accepts only the values that turn a feature off.
func checkUnsupported(name, value, reason string) (string, error) {
	if value != "" && value != "{}" {
		return "", Invalid("%s: not supported, because %s.", name, reason)
	}
	return "", nil
}

func unknownAttribute(name string) error {
	return Invalid("AttributeName Reason: Unknown attribute %.256s", name)
}

// sameJSON reports whether two texts are JSON documents with the same content. Numbers are equal if a filter cannot tell
// them apart.
func sameJSON(a, b string) bool {
	x, validX := decodeJSON(a)
	y, validY := decodeJSON(b)
	return validX && validY && sameValue(x, y)
}

func decodeJSON(text string) (value any, valid bool) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&value)
	return value, err == nil && json.Valid([]byte(text))
}

func sameValue(a, b any) bool {
	switch x := a.(type) {
	case map[string]any:
		y, ok := b.(map[string]any)
		return ok && maps.EqualFunc(x, y, sameValue)
	case []any:
		y, ok := b.([]any)
		return ok && slices.EqualFunc(x, y, sameValue)
	case json.Number:
		y, ok := b.(json.Number)
		return ok && filter.SameNumber(x, y)
	}
	return a == b
}

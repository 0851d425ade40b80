package api

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sqsgate/codec"
)

// The names of queue attributes that rules refer to.
const (
	AttrAll                      = "All"
	AttrVisibilityTimeout        = "VisibilityTimeout"
	AttrDelaySeconds             = "DelaySeconds"
	AttrRetention                = "MessageRetentionPeriod"
	AttrMaximumMessageSize       = "MaximumMessageSize"
	AttrWait                     = "ReceiveMessageWaitTimeSeconds"
	AttrFifoQueue                = "FifoQueue"
	AttrContentBased             = "ContentBasedDeduplication"
	AttrDeduplicationScope       = "DeduplicationScope"
	AttrThroughputLimit          = "FifoThroughputLimit"
	AttrPolicy                   = "Policy"
	AttrRedrivePolicy            = "RedrivePolicy"
	AttrRedriveAllowPolicy       = "RedriveAllowPolicy"
	AttrKmsKey                   = "KmsMasterKeyId"
	AttrKmsReuse                 = "KmsDataKeyReusePeriodSeconds"
	AttrManagedSSE               = "SqsManagedSseEnabled"
	AttrVisible                  = "ApproximateNumberOfMessages"
	AttrNotVisible               = "ApproximateNumberOfMessagesNotVisible"
	AttrDelayed                  = "ApproximateNumberOfMessagesDelayed"
	AttrCreated                  = "CreatedTimestamp"
	AttrModified                 = "LastModifiedTimestamp"
	AttrArn                      = "QueueArn"
	AttrMinActivePartitions      = "YdbMinActivePartitions"
	AttrMaxActivePartitions      = "YdbMaxActivePartitions"
	AttrPartitionWriteSpeedBytes = "YdbPartitionWriteSpeedBytes"
	AttrTopicRetention           = "YdbTopicRetentionSeconds"
	AttrShards                   = "YdbShards"
	AttrDefaultGroup             = "YdbDefaultGroup"
	AttrDecodeBodies             = "YdbDecodeBodies"

	// GroupProducer and GroupSingle are the values of AttrDefaultGroup.
	GroupProducer = "producer"
	GroupSingle   = "single"

	// ScopeQueue is the DeduplicationScope that deduplicates across all message groups.
	ScopeQueue = "queue"
	// ScopeMessageGroup is the DeduplicationScope that deduplicates within each message group.
	ScopeMessageGroup  = "messageGroup"
	throughputPerGroup = "perMessageGroupId"
)

// attrKind is how the value of a queue attribute is checked and compared.
type attrKind uint8

const (
	attrComputed attrKind = iota // computed by the server; read-only
	attrInt
	attrBool
	attrEnum
	attrText
	attrJSON
)

// attrRule describes the valid values and the default of a queue attribute.
type attrRule struct {
	kind     attrKind
	min, max int64    // of attrInt
	enum     []string // of attrEnum
	// value is the default; "" means that the attribute is absent until it is set.
	value string
	// fifo restricts the attribute to FIFO queues.
	fifo bool
	// onRequest excludes the attribute from a GetQueueAttributes request for "All".
	onRequest bool
}

// ruleOf is the table of queue attributes.
func ruleOf(name string) (attrRule, bool) {
	switch name {
	case AttrVisibilityTimeout:
		return attrRule{kind: attrInt, max: MaxVisibilitySeconds, value: "30"}, true
	case AttrDelaySeconds:
		return attrRule{kind: attrInt, max: MaxDelaySeconds, value: "0"}, true
	case AttrRetention:
		return attrRule{kind: attrInt, min: MinRetentionSeconds, max: MaxRetentionSeconds, value: "345600"}, true
	case AttrMaximumMessageSize:
		return attrRule{kind: attrInt, min: MinMessageBytes, max: MaxMessageBytes, value: "1048576"}, true
	case AttrWait:
		return attrRule{kind: attrInt, max: MaxWaitSeconds, value: "0"}, true
	case AttrFifoQueue:
		return attrRule{kind: attrBool, fifo: true, value: "true"}, true
	case AttrContentBased:
		return attrRule{kind: attrBool, fifo: true, value: "false"}, true
	case AttrDeduplicationScope:
		return attrRule{kind: attrEnum, enum: []string{ScopeQueue, ScopeMessageGroup}, fifo: true, value: ScopeQueue}, true
	case AttrThroughputLimit:
		return attrRule{kind: attrEnum, enum: []string{"perQueue", throughputPerGroup}, fifo: true, value: "perQueue"}, true
	case AttrKmsKey:
		return attrRule{kind: attrText}, true
	case AttrKmsReuse:
		return attrRule{kind: attrInt, min: 60, max: 86400, value: "300"}, true
	case AttrManagedSSE:
		return attrRule{kind: attrBool, value: "true"}, true
	case AttrPolicy, AttrRedrivePolicy, AttrRedriveAllowPolicy:
		return attrRule{kind: attrJSON}, true
	case AttrVisible, AttrNotVisible, AttrDelayed, AttrCreated, AttrModified, AttrArn:
		return attrRule{kind: attrComputed}, true
	case AttrDefinition, AttrWrittenMessages:
		return attrRule{kind: attrComputed, onRequest: true}, true
	case AttrMinActivePartitions, AttrMaxActivePartitions:
		return attrRule{kind: attrInt, min: 1, max: 10000, onRequest: true}, true
	case AttrShards:
		return attrRule{kind: attrInt, min: 1, max: MaxShards, value: "1", onRequest: true}, true
	case AttrDefaultGroup:
		return attrRule{kind: attrEnum, enum: []string{GroupProducer, GroupSingle}, fifo: true, value: GroupProducer, onRequest: true}, true
	case AttrDecodeBodies:
		return attrRule{kind: attrBool, value: "false", onRequest: true}, true
	case AttrPartitionWriteSpeedBytes:
		return attrRule{kind: attrInt, min: 1, max: 1 << 40, onRequest: true}, true
	case AttrTopicRetention:
		return attrRule{kind: attrInt, min: 1, max: 365 * 86400, onRequest: true}, true
	}
	return attrRule{}, false
}

// QueueAttributeNames returns the attributes that can be set, which have a stored value or a default.
func QueueAttributeNames() []string {
	ofSQS := []string{
		AttrVisibilityTimeout, AttrDelaySeconds, AttrRetention, AttrMaximumMessageSize, AttrWait,
		AttrFifoQueue, AttrContentBased, AttrDeduplicationScope, AttrThroughputLimit,
		AttrPolicy, AttrRedrivePolicy, AttrRedriveAllowPolicy, AttrKmsKey, AttrKmsReuse, AttrManagedSSE,
	}
	return slices.Concat(ofSQS, TopicSettingNames(), []string{AttrShards, AttrDefaultGroup, AttrDecodeBodies})
}

// TopicSettingNames returns the attributes that are settings of a YDB topic. They apply to all queues and SNS topics on
// that topic, so changing one needs permission to configure the whole topic. Their defaults depend on the server.
func TopicSettingNames() []string {
	return []string{AttrMinActivePartitions, AttrMaxActivePartitions, AttrPartitionWriteSpeedBytes, AttrTopicRetention}
}

// FIFOAsked reports whether the attributes of a CreateQueue request a FIFO queue.
func FIFOAsked(attributes map[string]string) bool {
	return strings.EqualFold(attributes[AttrFifoQueue], "true")
}

// CheckQueueAttributes validates the attributes to be set and returns them in canonical form, with "" for those to
// remove. The argument current holds the stored attributes, and is nil for a new queue. The caller must check that
// the target of a RedrivePolicy exists.
func CheckQueueAttributes(set, current map[string]string, fifo bool) (map[string]string, error) {
	stored := make(map[string]string, len(set)+1)
	for _, name := range slices.Sorted(maps.Keys(set)) {
		value := set[name]
		rule, known := ruleOf(name)
		if !known || rule.kind == attrComputed {
			return nil, unknownAttribute(name)
		}
		if rule.fifo && !fifo {
			if name == AttrDeduplicationScope || name == AttrThroughputLimit || name == AttrDefaultGroup {
				return nil, Errorf(InvalidAttributeName, "You can specify the %s only when FifoQueue is set to true.", name)
			}
			return nil, unknownAttribute(name)
		}
		text, err := canonical(name, value, rule)
		if err != nil {
			return nil, err
		}
		if name == AttrFifoQueue && text != "true" {
			return nil, Errorf(InvalidAttributeValue, "Invalid value for the parameter FifoQueue. Reason: Modifying queue type is not supported.")
		}
		stored[name] = text
	}
	if err := joinEncryption(stored); err != nil {
		return nil, err
	}
	return stored, checkThroughput(stored, current)
}

// joinEncryption makes KMS and SQS-managed encryption mutually exclusive.
func joinEncryption(stored map[string]string) error {
	key, keySet := stored[AttrKmsKey]
	managed := stored[AttrManagedSSE] == "true"
	switch {
	case managed && key != "":
		return Errorf(InvalidAttributeName, "You can use one type of server-side encryption (SSE) at one time. You can either enable KMS SSE or SQS SSE.")
	case managed:
		stored[AttrKmsKey] = ""
	case keySet && key != "":
		// Removing the KMS key later leaves SQS-managed encryption off.
		stored[AttrManagedSSE] = "false"
	}
	return nil
}

// CheckedAgainst returns the stored attributes whose concurrent change could make the checked attributes in set invalid.
func CheckedAgainst(set map[string]string) []string {
	limit, setsLimit := set[AttrThroughputLimit]
	scope, setsScope := set[AttrDeduplicationScope]
	switch {
	case limit == throughputPerGroup && !setsScope:
		return []string{AttrDeduplicationScope}
	case scope == ScopeQueue && !setsLimit:
		return []string{AttrThroughputLimit}
	}
	return nil
}

func checkThroughput(stored, current map[string]string) error {
	after := func(name string) string {
		if v, ok := stored[name]; ok {
			return v
		}
		return current[name]
	}
	if after(AttrThroughputLimit) == throughputPerGroup && after(AttrDeduplicationScope) != ScopeMessageGroup {
		return Errorf(InvalidAttributeValue, "Invalid value for the parameter FifoThroughputLimit. Reason: perMessageGroupId needs the DeduplicationScope messageGroup.")
	}
	return nil
}

func unknownAttribute(name string) error {
	return Errorf(InvalidAttributeName, "Unknown Attribute %s.", clip(name))
}

func canonical(name, value string, rule attrRule) (string, error) {
	invalid := Errorf(InvalidAttributeValue, "Invalid value for the parameter %s.", name)
	switch rule.kind {
	case attrInt:
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil || n < rule.min || n > rule.max {
			if name == AttrShards {
				return "", invalidShards("It must be a number from 1 to %d.", MaxShards)
			}
			return "", invalid
		}
		return strconv.FormatInt(n, 10), nil
	case attrBool:
		lower := strings.ToLower(value)
		if lower != "true" && lower != "false" {
			return "", invalid
		}
		return lower, nil
	case attrEnum:
		if !slices.Contains(rule.enum, value) {
			if name == AttrDefaultGroup {
				return "", invalidDefaultGroup("It must be %s or %s.", GroupProducer, GroupSingle)
			}
			return "", invalid
		}
		return value, nil
	case attrText:
		if len(value) > 2048 || !codec.ValidBody([]byte(value)) {
			return "", invalid
		}
		return value, nil
	case attrJSON:
		if !codec.ValidBody([]byte(value)) {
			return "", invalid
		}
		if err := checkPolicy(name, value); err != nil {
			return "", err
		}
		return canonicalPolicy(name, value)
	case attrComputed:
	}
	return "", unknownAttribute(name)
}

// QueueValue returns the stored value of a queue attribute, or its default, or "".
func QueueValue(stored map[string]string, name string) string {
	if v := stored[name]; v != "" {
		return v
	}
	rule, _ := ruleOf(name)
	return rule.value
}

// QueueInt returns the stored value of an integer attribute, or its default. A stored value that is out of range,
// which only another version could have written, counts as the default.
func QueueInt(stored map[string]string, name string) int64 {
	rule, _ := ruleOf(name)
	if n, err := strconv.ParseInt(stored[name], 10, 64); err == nil && n >= rule.min && n <= rule.max {
		return n
	}
	n, _ := strconv.ParseInt(rule.value, 10, 64) // 0 if the attribute has no default
	return n
}

// Selection is the set of attributes that a GetQueueAttributes requests.
type Selection struct {
	all   bool
	names map[string]struct{}
}

// SelectQueueAttributes reads the names of a GetQueueAttributes.
func SelectQueueAttributes(names []string) (Selection, error) {
	s := Selection{names: make(map[string]struct{}, len(names))}
	for _, name := range names {
		if name == AttrAll {
			s.all = true
			continue
		}
		if _, known := ruleOf(name); !known {
			return Selection{}, unknownAttribute(name)
		}
		s.names[name] = struct{}{}
	}
	return s, nil
}

// Has reports whether the attribute is requested.
func (s Selection) Has(name string) bool {
	if _, ok := s.names[name]; ok {
		return true
	}
	rule, _ := ruleOf(name)
	return s.all && !rule.onRequest
}

// HasTopicSetting reports whether an attribute is requested whose value is a setting of the queue's topic.
func (s Selection) HasTopicSetting() bool {
	return slices.ContainsFunc(TopicSettingNames(), s.Has)
}

// Stored returns the selected attributes that have a value. The caller adds the computed ones.
func (s Selection) Stored(stored map[string]string, fifo bool) []Pair {
	var pairs []Pair
	for _, name := range QueueAttributeNames() {
		rule, _ := ruleOf(name)
		if (rule.fifo && !fifo) || !s.Has(name) {
			continue
		}
		if name == AttrKmsReuse && stored[AttrKmsKey] == "" {
			continue // matches the observed behavior of AWS
		}
		if v := QueueValue(stored, name); v != "" {
			pairs = append(pairs, Pair{name, v})
		}
	}
	return pairs
}

// Differs returns the first attribute of a CreateQueue request that differs from the existing queue's, or "". It
// compares values in canonical form, and JSON policies by their meaning.
func Differs(asked, stored map[string]string) string {
	for _, name := range slices.Sorted(maps.Keys(asked)) {
		want := asked[name]
		have := QueueValue(stored, name)
		rule, _ := ruleOf(name)
		if rule.kind == attrJSON && want != "" && have != "" {
			if !samePolicy(name, want, have) {
				return name
			}
			continue
		}
		if want != have {
			return name
		}
	}
	return ""
}

// CheckNewQueue validates a CreateQueue request, except for the target of its RedrivePolicy, and
// returns the attributes in canonical form.
func CheckNewQueue(r *CreateQueueRequest, fifo bool) (map[string]string, error) {
	if err := CheckNewName(r.QueueName, fifo); err != nil {
		return nil, err
	}
	stored, err := CheckQueueAttributes(r.Attributes, nil, fifo)
	if err != nil {
		return nil, err
	}
	return stored, cmp.Or(CheckNewShards(stored, fifo), CheckTags(r.Tags, nil))
}

// Changed returns the wanted attributes or tags that are missing from the current map or have another value there.
func Changed(want, have map[string]string) map[string]string {
	out := map[string]string{}
	for key, value := range want {
		if now, ok := have[key]; !ok || now != value {
			out[key] = value
		}
	}
	return out
}

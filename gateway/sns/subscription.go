package sns

import (
	"encoding/json"
	"errors"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns/filter"
)

// Protocol is the only protocol of subscriptions.
const Protocol = "sqs"

// CheckProtocol validates the Protocol of a Subscribe request.
func CheckProtocol(protocol string) error {
	switch {
	case protocol == Protocol:
		return nil
	case slices.Contains([]string{"application", "email", "email-json", "firehose", "http", "https", "lambda", "sms"}, protocol):
		return Invalid("Protocol Reason: This server does not support the protocol %s. It delivers only to SQS queues, with the protocol sqs.", protocol)
	}
	return Invalid("Amazon SNS does not support this protocol string: %.256s", protocol)
}

// CheckEndpoint checks that the types of a topic, a subscribed queue and its dead-letter queue can
// be combined. The arguments are names, and deadLetter may be empty.
func CheckEndpoint(topic, queue, deadLetter string) error {
	switch {
	case api.IsFIFOName(queue) && !IsFIFO(topic):
		return Invalid("Invalid parameter: Endpoint Reason: FIFO SQS Queues can not be subscribed to standard SNS topics") // AWS repeats the prefix
	case deadLetter == "":
	case deadLetter == queue:
		return Invalid("RedrivePolicy: the subscribed queue cannot be the dead-letter queue.")
	case api.IsFIFOName(queue) && !api.IsFIFOName(deadLetter):
		return Invalid("RedrivePolicy: must use a FIFO queue as DLQ for a FIFO Subscription to a FIFO Topic.")
	case api.IsFIFOName(deadLetter) && !IsFIFO(topic):
		return Invalid("RedrivePolicy: must use a standard queue as DLQ for a Subscription to a standard Topic.")
	}
	return nil
}

// SubscriptionSettings are the attributes of a subscription that affect delivery.
type SubscriptionSettings struct {
	Raw           bool
	Filter        *filter.Policy // nil matches every message
	DeadLetterARN string         // "" without a RedrivePolicy
}

// SubscriptionSettingsOf parses the stored attributes of a subscription.
func SubscriptionSettingsOf(stored map[string]string) (SubscriptionSettings, error) {
	s := SubscriptionSettings{Raw: stored[AttrRaw] == "true", DeadLetterARN: DeadLetterARN(stored)}
	scope, err := filter.ParseScope(stored[AttrFilterPolicyScope])
	if err == nil {
		s.Filter, err = filter.ParseStored(stored[AttrFilterPolicy], scope)
	}
	if err != nil {
		return SubscriptionSettings{}, Invalid("%s", err)
	}
	return s, nil
}

// CheckNewFilterPolicy rejects a FilterPolicy among the changed attributes that only a stored or declared subscription
// may have. [CheckSubscriptionAttributes] reports every other error.
func CheckNewFilterPolicy(set map[string]string) error {
	_, err := filter.Parse(set[AttrFilterPolicy], filter.Body) // This scope allows all that the other one does.
	if errors.Is(err, filter.ErrMalformedOr) {
		return Invalid("%s", err)
	}
	return nil
}

// DeadLetterARN returns the target of a subscription's RedrivePolicy, or "" if there is none.
func DeadLetterARN(attributes map[string]string) string {
	var policy struct {
		Target string `json:"deadLetterTargetArn"`
	}
	_ = json.Unmarshal([]byte(attributes[AttrRedrivePolicy]), &policy) // an invalid policy has no target
	return policy.Target
}

// CheckSubscriptionAttributes validates the given changes, applies them to a subscription's current attributes, and
// returns the result to store. The caller must check the ARN of the dead-letter queue.
func CheckSubscriptionAttributes(set, current map[string]string) (map[string]string, error) {
	stored, err := apply(set, current, checkSubscriptionAttribute)
	if err != nil {
		return nil, err
	}
	settings, err := SubscriptionSettingsOf(stored) // FilterPolicyScope decides which filter policies are valid
	if err != nil {
		return nil, err
	}
	if settings.Filter == nil {
		delete(stored, AttrFilterPolicy)
	}
	return stored, nil
}

// SubscriptionAttributeNames returns the attributes of a subscription that can be set.
func SubscriptionAttributeNames() []string {
	return []string{AttrRaw, AttrFilterPolicy, AttrFilterPolicyScope, AttrRedrivePolicy, AttrDeliveryPolicy, api.AttrRetention}
}

// checkRedrivePolicy returns a subscription's redrive policy as it is stored, or "" if value removes it.
func checkRedrivePolicy(value string) (string, error) {
	policy, err := checkDocument(AttrRedrivePolicy, value, maxTextBytes)
	if err != nil || policy == "" || policy == "{}" {
		return "", err
	}

	target := DeadLetterARN(map[string]string{AttrRedrivePolicy: policy})
	if target == "" {
		return "", Invalid(InvalidDeadLetterARN)
	}
	if stored := api.CloudARN(target); stored != target {
		text, err := json.Marshal(map[string]string{"deadLetterTargetArn": stored})
		return string(text), err
	}
	return policy, nil
}

func checkSubscriptionAttribute(name, value string) (string, error) {
	switch name {
	case AttrRaw:
		return checkBool(name, value)
	case AttrFilterPolicy, AttrFilterPolicyScope:
		return value, nil
	case AttrRedrivePolicy:
		return checkRedrivePolicy(value)
	case AttrDeliveryPolicy:
		return checkDocument(name, value, maxTextBytes)
	case api.AttrRetention: // an extension: how long an undelivered message waits
		return checkQueueAttribute(name, value)
	case "ReplayPolicy":
		return checkUnsupported(name, value, "this server does not archive messages")
	case "SubscriptionRoleArn":
		return checkUnsupported(name, value, "it applies only to the protocol firehose")
	}
	return "", unknownAttribute(name)
}

// InvalidDeadLetterARN is the error text for a RedrivePolicy whose target is not the ARN of a queue.
const InvalidDeadLetterARN = "RedrivePolicy: deadLetterTargetArn is an invalid arn"

// subscriptionDefaults returns the attributes that apply unless others are stored.
func subscriptionDefaults() map[string]string {
	return map[string]string{AttrRaw: "false", AttrFilterPolicyScope: string(filter.Attributes)}
}

// CheckRepeatedSubscription compares a Subscribe request with the existing subscription of that queue. The requested
// attributes must match. The argument stored holds the same attributes in canonical form.
func CheckRepeatedSubscription(asked, stored, existing map[string]string) error {
	if !sameValues(asked, merged(subscriptionDefaults(), stored), merged(subscriptionDefaults(), existing)) {
		return Invalid("Attributes Reason: Subscription already exists with different attributes")
	}
	return nil
}

// Describe returns the result of GetSubscriptionAttributes.
func (s *Subscription) Describe(stored map[string]string) map[string]string {
	all := merged(subscriptionDefaults(), stored)
	if all[AttrFilterPolicy] == "" {
		delete(all, AttrFilterPolicyScope)
	}
	return merged(all, map[string]string{
		"SubscriptionArn": s.ARN, "TopicArn": s.TopicARN, "Owner": s.Owner, "Protocol": Protocol,
		"PendingConfirmation": "false", "ConfirmationWasAuthenticated": "true",
	})
}

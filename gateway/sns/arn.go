package sns

import (
	"strings"

	"sqsgate/gateway/api"
)

const (
	// MaxNameLength bounds a topic's name, including the FIFO suffix.
	MaxNameLength = 256
	// MaxARNBytes is AWS's limit for any ARN.
	MaxARNBytes = 2048

	fifoSuffix = ".fifo"
)

// IsFIFO reports whether a name is that of a FIFO topic.
func IsFIFO(name string) bool { return strings.HasSuffix(name, fifoSuffix) }

// ValidName reports whether a topic can have this name.
func ValidName(name string) bool {
	return len(name) <= MaxNameLength && api.IsIdentifier(strings.TrimSuffix(name, fifoSuffix))
}

// ARN is a parsed arn:PARTITION:sns:REGION:ACCOUNT:TOPIC. The ARN of a subscription also has :ID.
type ARN struct {
	Region, Account, Topic string
	Subscription           string
}

// TopicARN returns the ARN of a topic.
func TopicARN(region, account, name string) string {
	return "arn:aws:sns:" + region + ":" + account + ":" + name
}

// ParseTopicARN parses the ARN of a topic. Errors name the given request parameter.
func ParseTopicARN(parameter, text string) (ARN, error) {
	a, err := parseARN(parameter, text)
	if err == nil && !ValidName(a.Topic) {
		return ARN{}, Invalid("Topic Name")
	}
	return a, err
}

// ParseSubscriptionARN parses the SubscriptionArn parameter.
func ParseSubscriptionARN(text string) (ARN, error) {
	if text == "" {
		return ARN{}, Invalid("SubscriptionArn Reason: no value for required parameter")
	}
	a, err := parseARN("SubscriptionArn", text)
	if err != nil {
		return ARN{}, err
	}
	a.Topic, a.Subscription, _ = strings.Cut(a.Topic, ":")
	if !ValidName(a.Topic) || !validSubscriptionID(a.Subscription) {
		return ARN{}, Invalid("SubscriptionId")
	}
	return a, nil
}

func validSubscriptionID(id string) bool {
	const uuidLength = 36
	return len(id) <= uuidLength && api.IsIdentifier(id)
}

// parseARN returns the whole resource as the Topic. It does not allocate, because Publish calls it.
func parseARN(parameter, text string) (ARN, error) {
	var fields [5]string
	for i := range fields {
		var found bool
		if fields[i], text, found = strings.Cut(text, ":"); !found {
			return ARN{}, Invalid("%s Reason: An ARN must have at least 6 elements, not %d", parameter, i+1)
		}
	}
	if fields[0] != "arn" || fields[2] != Service {
		return ARN{}, Invalid("%s Reason: The ARN must have the form arn:aws:sns:REGION:ACCOUNT:NAME", parameter)
	}
	return ARN{Region: fields[3], Account: fields[4], Topic: text}, nil
}

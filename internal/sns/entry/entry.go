package entry

import (
	"log/slog"
	"strings"
	"uuid"
)

const (
	prefix = "sns:"
	// Topics is the prefix of the names of all topics.
	Topics = prefix + "topic:"
	// Subscriptions is the prefix of the names of all subscriptions.
	Subscriptions = prefix + "subscription:"

	// Directory holds the YDB topics of SNS topics. It is in the state root, where no queue can be.
	Directory = "sns"

	consumerPrefix = "sqsgate-sns-"
)

// Is reports whether name is the name of an SNS topic or subscription.
func Is(name string) bool { return strings.HasPrefix(name, prefix) }

// Topic returns the name of a topic's entry.
func Topic(topic string) string { return Topics + topic }

// SubscriptionsOf returns the prefix of the names of a topic's subscriptions.
func SubscriptionsOf(topic string) string { return Subscriptions + topic + ":" }

// Subscription returns the name of a subscription's entry.
func Subscription(topic, queue string) string { return SubscriptionsOf(topic) + queue }

// SubscriptionNames returns the two names that a queue's subscription can have, because a queue's name may end in
// "@" and the default consumer, or omit them. The first has the queue's name as given.
func SubscriptionNames(topic, queue, defaultConsumer string) [2]string {
	suffix := "@" + defaultConsumer
	other, hadSuffix := strings.CutSuffix(queue, suffix)
	if !hadSuffix {
		other += suffix
	}
	return [2]string{Subscription(topic, queue), Subscription(topic, other)}
}

// Split returns the topic and the queue in the name of an entry. A topic's entry has no queue.
// Both are empty for any other name.
func Split(name string) (topic, queue string) {
	if topic, ok := strings.CutPrefix(name, Topics); ok {
		return topic, ""
	}
	if rest, ok := strings.CutPrefix(name, Subscriptions); ok {
		topic, queue, _ = strings.Cut(rest, ":")
	}
	return topic, queue
}

// NewConsumer returns a consumer name that has never been used.
func NewConsumer() string { return consumerPrefix + uuid.NewV4().String() }

// IsConsumer reports whether a consumer belongs to an SNS topic or subscription.
func IsConsumer(consumer string) bool { return strings.HasPrefix(consumer, consumerPrefix) }

// ID returns the UUID in the name of an entry's consumer.
func ID(consumer string) string { return strings.TrimPrefix(consumer, consumerPrefix) }

// Describe returns a phrase for messages, such as "queue orders", that names a queue, SNS topic or subscription.
func Describe(name string) string {
	switch topic, queue := Split(name); {
	case queue != "":
		return "the subscription of queue " + queue + " to SNS topic " + topic
	case topic != "":
		return "SNS topic " + topic
	}
	return "queue " + name
}

// Logger returns a logger that names a queue, SNS topic or subscription.
func Logger(log *slog.Logger, name string) *slog.Logger {
	switch topic, queue := Split(name); {
	case queue != "":
		return log.With(slog.String("sns_topic", topic), slog.String("queue", queue))
	case topic != "":
		return log.With(slog.String("sns_topic", topic))
	}
	return log.With(slog.String("queue", name))
}

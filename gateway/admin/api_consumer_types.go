package admin

// TopicConsumer is one consumer of a queue's topic.
type TopicConsumer struct {
	// Name is the consumer's name in YDB.
	Name string `json:"name"`
	// Kind is `queue`, `sns_topic`, or `other` for another application's consumer.
	Kind string `json:"kind"`
	// UsedBy is the name of the queue or the SNS topic. It is empty if the gateway knows of none.
	UsedBy string `json:"used_by"`
	// Uncommitted counts the stored messages that the consumer has not committed. It can be ten seconds old, and is null if unknown.
	Uncommitted *int64 `json:"uncommitted"`
	// Removed counts the messages that the topic removed before the consumer committed them. It is 0 if unknown, and
	// for a consumer that sqsgate reads with. See docs/existing-topics.md#see-a-topics-consumers.
	Removed int64 `json:"removed"`
	// MaybeRemoved counts the removed messages of the partitions in which the consumer has never committed. Those
	// messages may be older than the consumer.
	MaybeRemoved int64 `json:"maybe_removed"`
	// KeptSeconds is how long after its write the topic keeps an uncommitted message. It is null for a consumer with
	// YDB's `important` flag, whose messages stay until it commits them.
	KeptSeconds *int64 `json:"kept_seconds"`
	// StorageLimitBytes is the storage limit of a partition, or 0 if there is none. With a limit, messages stay beyond
	// `kept_seconds` until the partition reaches it.
	StorageLimitBytes int64 `json:"storage_limit_bytes"`
	// ExpirySeconds is the `MessageRetentionPeriod` of the consumer's queue, after which a message expires even if the
	// topic keeps it. It is null if the consumer is not a queue, or if only the topic removes its messages.
	ExpirySeconds *int64 `json:"expiry_seconds"`
}

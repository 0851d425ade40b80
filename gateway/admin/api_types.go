package admin

// The comments on the fields of all responses become docs/admin-api-fields.md.
//go:generate go test . -run ^TestReference$ -update

// APIVersion is the version of the JSON under /api/. Fields may be added within a version.
// Existing fields keep their name, type and meaning.
const APIVersion = 1

// QueueList is the response to GET /api/queues.
type QueueList struct {
	Version int `json:"version"`
	// Queues lists the queues, ordered by name.
	Queues []QueueEntry `json:"queues"`
	// NextPageToken is the `page_token` of the next page. It is empty on the last page.
	NextPageToken string `json:"next_page_token"`
	// LastError explains why the list may be stale.
	LastError string `json:"trouble"`
}

// GatewayList is the response to GET /api/gateways.
type GatewayList struct {
	Version int `json:"version"`
	// ClusterMode reports whether `--peer-listen` is set. Without it, `gateways` is empty.
	ClusterMode bool `json:"several"`
	// Gateways lists the gateways, ordered by name. It is never null.
	Gateways []Gateway `json:"gateways"`
	// LastError explains why the responding gateway is currently not a member of the gateway cluster.
	LastError string `json:"trouble"`
}

// Gateway is a member of a gateway cluster.
type Gateway struct {
	// Name is the gateway's `--peer-name`.
	Name string `json:"name"`
	// Address is the gateway's advertised peer address.
	Address string `json:"address"`
	// Self reports whether it is the gateway that responds.
	Self bool `json:"self"`
	// Queues counts the queues that the gateway owns.
	Queues int `json:"queues"`
	// LastError explains why the responding gateway cannot reach this one.
	LastError string `json:"trouble"`
}

// QueueEntry is one queue of a list.
type QueueEntry struct {
	// Name is the queue's name, such as `orders` or `dir/orders@consumer`.
	Name string `json:"name"`
	// FIFO reports whether it is a FIFO queue.
	FIFO bool `json:"fifo"`
	// Topic is the absolute path of the queue's topic.
	Topic string `json:"topic"`
	// Consumer is the queue's consumer on that topic.
	Consumer string `json:"consumer"`
	// Created is when the queue was created, as a Unix time in seconds.
	Created int64 `json:"created"`
	// Open reports whether the queue is loaded on this gateway.
	Open bool `json:"open"`
	// Home is the name of the gateway that owns the queue, or its first shard. It is empty on a gateway without peers, or if the
	// owner is unknown.
	Home string `json:"home"`
	// LastError explains why the queue is not served or not counted.
	LastError string `json:"trouble"`
	// Depth holds the message counts. It is null unless they were requested and the queue could be counted.
	Depth *QueueDepth `json:"depth"`
}

// QueueDepth is the message counts of a queue in a list, and the age of its oldest message.
type QueueDepth struct {
	// Waiting counts the visible messages, including those of blocked FIFO groups.
	Waiting int64 `json:"waiting"`
	// InFlight counts the messages in flight.
	InFlight int64 `json:"in_flight"`
	// Delayed counts the delayed messages.
	Delayed int64 `json:"delayed"`
	// OldestAgeSeconds is the time since the earliest `SentTimestamp`, or 0 if the queue is empty.
	// The age of a dead letter in a FIFO queue counts from when it was moved there.
	OldestAgeSeconds float64 `json:"oldest_message_age_seconds"`
}

// Queue is the response to GET /api/queues/<name>.
type Queue struct {
	Version int `json:"version"`
	// Time is the time of the response, in milliseconds since 1970.
	Time int64 `json:"time_ms"`
	// Name is the queue's name, such as `orders` or `dir/orders@consumer`.
	Name string `json:"name"`
	// ARN is the queue's ARN.
	ARN string `json:"arn"`
	// FIFO reports whether it is a FIFO queue.
	FIFO bool `json:"fifo"`
	// Topic is the absolute path of the queue's topic.
	Topic string `json:"topic"`
	// Consumer is the queue's consumer on that topic.
	Consumer string `json:"consumer"`
	// Created is when the queue was created, as a Unix time in seconds.
	Created int64 `json:"created"`
	// Modified is when its attributes were last changed, as a Unix time in seconds.
	Modified int64 `json:"modified"`
	// Home is the name of the gateway that owns the queue, or its first shard. It is empty on a gateway without peers, or if the
	// owner is unknown.
	Home string `json:"home"`
	// ShardOwners is the name of each shard's owner, if the queue has several shards.
	ShardOwners []string `json:"shard_owners,omitempty"`
	// State is the queue's state on this gateway: `open` (loaded), `opening` (being loaded) or `closed` (not loaded).
	State string `json:"state"`
	// Errors lists the problems of the whole queue, without those of its partitions. It is never null.
	Errors []string `json:"troubles"`
	// Attributes holds the queue's attributes, with the defaults but without the computed ones. The `Ydb...`
	// attributes are the settings that the topic has. If the topic cannot be described, they are the values that
	// were set on the queue.
	Attributes map[string]string `json:"attributes"`
	// Tags holds the queue's tags.
	Tags map[string]string `json:"tags"`
	// Counts holds the message counts. See docs/guarantees.md#message-counts.
	Counts QueueCounts `json:"counts"`
	// DeadLetter describes the redrive policies that link the queue to others.
	DeadLetter DeadLetter `json:"dead_letter"`
	// Partitions lists the partitions, ordered by ID.
	Partitions []Partition `json:"partitions"`
	// Consumers lists the consumers of the queue's topic: its own, those of other applications, and then the rest. It is null
	// if the topic cannot be described.
	Consumers []TopicConsumer `json:"consumers"`
	// Warnings describes the policies on the queue's topic that have unexpected effects: a Deny that also applies to
	// another queue, or a redrive policy without effect. It lists at most 20 of those. It also warns if fewer
	// partitions are active than the minimum, if the topic can remove unread messages before they expire, or if the
	// queue may lag because of the read quota. Further warnings concern messages that are about to expire, a missing or
	// unusable dead-letter queue, frequent redeliveries, sends that are dropped as duplicates, and why a throttled queue does not
	// split. It is never null.
	Warnings []string `json:"warnings"`
	// PartitionsOmitted counts the partitions beyond 2,000, which are left out. The oldest fully consumed
	// partitions are left out first.
	PartitionsOmitted int `json:"partitions_omitted"`
	// OldestAgeSeconds is the time since the earliest `SentTimestamp`. It is 0 if the queue is empty, and null if unknown.
	// The age of a dead letter in a FIFO queue counts from when it was moved there.
	OldestAgeSeconds *float64 `json:"oldest_message_age_seconds"`
	// SNSTopics lists up to 100 SNS topics that the queue is subscribed to, ordered by name. It is never null.
	SNSTopics []string `json:"sns_topics"`
	// SNSTopicsOmitted counts the further SNS topics.
	SNSTopicsOmitted int `json:"sns_topics_omitted"`
}

// The states of a queue in one gateway.
const (
	StateOpen    = "open"    // the queue's partitions are served, by this gateway or another
	StateOpening = "opening" // the queue is in use, and some partition is not served yet
	StateClosed  = "closed"  // not in use by this gateway
)

// QueueCounts are the numbers of messages of a queue.
type QueueCounts struct {
	// Waiting counts the visible messages, including those of blocked FIFO groups.
	Waiting int64 `json:"waiting"`
	// InFlight counts the messages in flight.
	InFlight int64 `json:"in_flight"`
	// Delayed counts the delayed messages.
	Delayed int64 `json:"delayed"`
	// Complete reports whether the counts cover every partition. If not, all uncommitted messages of some partitions count as
	// waiting.
	Complete bool `json:"complete"`
}

// DeadLetter describes the redrive policies that link a queue to other queues.
type DeadLetter struct {
	// Target is the target of the queue's redrive policy, or empty.
	Target string `json:"target"`
	// TargetExists reports whether the target exists. If not, no message is dead-lettered.
	TargetExists bool `json:"target_exists"`
	// MaxReceiveCount is the policy's `maxReceiveCount`, or 0 without a policy.
	MaxReceiveCount int `json:"max_receive_count"`
	// Sources lists up to 100 queues that use this queue as their dead-letter queue.
	Sources []string `json:"sources"`
	// SourcesOmitted reports whether there are more sources or subscriptions than are listed.
	SourcesOmitted bool `json:"sources_omitted"`
	// Subscriptions lists up to 100 SNS subscriptions that use this queue as their dead-letter queue.
	Subscriptions []Subscription `json:"subscriptions"`
}

// Subscription identifies the subscription of a queue to an SNS topic.
type Subscription struct {
	// Topic is the name of the SNS topic.
	Topic string `json:"topic"`
	// Queue is the name of the subscribed queue.
	Queue string `json:"queue"`
}

// Partition is one partition of a queue's topic.
type Partition struct {
	// ID is the partition's ID.
	ID int64 `json:"id"`
	// Shard is the partition's shard, if the queue has several.
	Shard *int `json:"shard,omitempty"`
	// KeyRange is the range of MD5 sums of message group IDs that the partition accepts.
	KeyRange KeyRange `json:"key_range"`
	// Parents lists the partitions that this one was split from.
	Parents []int64 `json:"parents"`
	// Children lists the partitions that this one was split into.
	Children []int64 `json:"children"`
	// Active reports whether the partition accepts writes. A split partition does not.
	Active bool `json:"active"`
	// StartOffset is the offset of the first stored message.
	StartOffset int64 `json:"start_offset"`
	// EndOffset is the offset of the next message.
	EndOffset int64 `json:"end_offset"`
	// CommittedOffset is the offset of the first message that is not yet deleted, moved or expired.
	CommittedOffset int64 `json:"committed_offset"`
	// Waiting counts the partition's visible messages. It is null if this gateway does not serve the partition.
	Waiting *int64 `json:"waiting"`
	// InFlight counts the partition's messages in flight. It is null if this gateway does not serve the partition.
	InFlight *int64 `json:"in_flight"`
	// Delayed counts the partition's delayed messages. It is null if this gateway does not serve the partition.
	Delayed *int64 `json:"delayed"`
	// Owner is the address of the gateway that serves the partition, or empty.
	Owner string `json:"owner"`
	// ServedHere reports whether this gateway serves the partition.
	ServedHere bool `json:"served_here"`
	// Write holds the partition's write statistics.
	Write Write `json:"write"`
	// LastError explains why no gateway serves the partition.
	LastError string `json:"trouble"`
}

// KeyRange is a partition's range of keys, which are MD5 sums of message group IDs, in lowercase
// hexadecimal.
type KeyRange struct {
	// From is the inclusive lower bound in hexadecimal. Empty means unbounded.
	From string `json:"from"`
	// To is the exclusive upper bound in hexadecimal. Empty means unbounded.
	To string `json:"to"`
}

// Write holds the write statistics of a partition.
type Write struct {
	// BytesPerSecond is the throughput of all writers over the last minute.
	BytesPerSecond float64 `json:"bytes_per_second"`
	// LimitBytesPerSecond is the write speed that the topic allows a partition, or 0 if unknown.
	LimitBytesPerSecond int64 `json:"limit_bytes_per_second"`
	// SentMessages counts the messages that this gateway has written. It is reset after five idle minutes, as are
	// `sent_bytes` and `throttled_sends`.
	SentMessages int64 `json:"sent_messages"`
	// SentBytes counts the bytes of the messages that this gateway has written.
	SentBytes int64 `json:"sent_bytes"`
	// ThrottledSends counts the messages that this gateway has rejected as throttled.
	ThrottledSends int64 `json:"throttled_sends"`
	// QueuedBytes counts the bytes that wait at this gateway for the topic server.
	QueuedBytes int64 `json:"queued_bytes"`
}

// Failure is the body of an error response.
type Failure struct {
	Version int    `json:"version"`
	Error   string `json:"error"`
	// Changed counts the messages that a failed action has changed.
	Changed int `json:"changed,omitempty"`
	// Result is set if a redrive has processed its whole page, but a target queue has rejected some messages.
	// The rejected messages count as in flight.
	Result *EditResult `json:"result,omitempty"`
}

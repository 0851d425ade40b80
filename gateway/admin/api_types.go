package admin

// APIVersion is the version of the JSON under /api/. Fields may be added within a version.
// Existing fields keep their name, type and meaning.
const APIVersion = 1

// QueueList is the response to GET /api/queues.
type QueueList struct {
	Version int `json:"version"`
	// Queues is ordered by name.
	Queues []QueueEntry `json:"queues"`
	// NextPageToken requests the next page. It is "" on the last page.
	NextPageToken string `json:"next_page_token"`
	// Trouble explains why the list may be stale, or is "".
	Trouble string `json:"trouble"`
}

// GatewayList is the response to GET /api/gateways.
type GatewayList struct {
	Version int `json:"version"`
	// Several is true in cluster mode. A standalone gateway returns an empty list.
	Several bool `json:"several"`
	// Gateways is ordered by name, and is never null.
	Gateways []Gateway `json:"gateways"`
	// Trouble explains why this gateway is currently not a member, or is "".
	Trouble string `json:"trouble"`
}

// Gateway is a member of a gateway cluster.
type Gateway struct {
	Name    string `json:"name"`
	Address string `json:"address"` // peer address
	Self    bool   `json:"self"`    // true for the responding gateway
	Queues  int    `json:"queues"`  // number of queues that it owns
	// Trouble explains why the responding gateway cannot reach it, or is "".
	Trouble string `json:"trouble"`
}

// QueueEntry is one queue of a list.
type QueueEntry struct {
	Name     string `json:"name"`
	FIFO     bool   `json:"fifo"`
	Topic    string `json:"topic"` // absolute path
	Consumer string `json:"consumer"`
	Created  int64  `json:"created"` // seconds since 1970
	// Open reports whether the queue is in use on this gateway.
	Open bool `json:"open"`
	// Home is the name of the owner of the queue, or of its first shard. It is "" on a standalone gateway
	// or if the owner is unknown.
	Home string `json:"home"`
	// Trouble is an error that the gateway knows without querying the server, or "".
	Trouble string `json:"trouble"`
	// Depth is null unless it was requested and the queue could be counted.
	Depth *QueueDepth `json:"depth"`
}

// QueueDepth is the message counts of a queue in a list, and the age of its oldest message.
type QueueDepth struct {
	Waiting  int64 `json:"waiting"`
	InFlight int64 `json:"in_flight"`
	Delayed  int64 `json:"delayed"`
	// OldestAgeSeconds is 0 for an empty queue.
	OldestAgeSeconds float64 `json:"oldest_message_age_seconds"`
}

// Queue is the response to GET /api/queues/<name>.
type Queue struct {
	Version int `json:"version"`
	// Time is the time of the response, in milliseconds since 1970.
	Time     int64  `json:"time_ms"`
	Name     string `json:"name"`
	ARN      string `json:"arn"`
	FIFO     bool   `json:"fifo"`
	Topic    string `json:"topic"` // absolute path
	Consumer string `json:"consumer"`
	Created  int64  `json:"created"`  // seconds since 1970
	Modified int64  `json:"modified"` // last change of attributes; seconds since 1970
	// Home is the name of the queue owner, as in QueueEntry.
	Home string `json:"home"`
	// ShardOwners holds the name of each shard's owner if the queue has several shards.
	ShardOwners []string `json:"shard_owners,omitempty"`
	// State is StateOpen, StateOpening or StateClosed.
	State string `json:"state"`
	// Troubles lists the queue's errors, excluding those of its partitions. It is never null.
	Troubles   []string          `json:"troubles"`
	Attributes map[string]string `json:"attributes"`
	Tags       map[string]string `json:"tags"`
	Counts     QueueCounts       `json:"counts"`
	DeadLetter DeadLetter        `json:"dead_letter"`
	// Partitions is ordered by ID.
	Partitions []Partition `json:"partitions"`
	// Warnings describes the policies on the queue's topic that do more or less than they say. It is never null.
	Warnings []string `json:"warnings"`
	// PartitionsOmitted is the number of partitions left out because the list is truncated.
	PartitionsOmitted int `json:"partitions_omitted"`
	// OldestAgeSeconds is the age of the oldest message: 0 for an empty queue, null if unknown.
	OldestAgeSeconds *float64 `json:"oldest_message_age_seconds"`
}

// The states of a queue in one gateway.
const (
	StateOpen    = "open"    // its partitions are served, here or elsewhere
	StateOpening = "opening" // it is in use, and some partition is not served yet
	StateClosed  = "closed"  // not in use by this gateway
)

// QueueCounts are the numbers of messages of a queue.
type QueueCounts struct {
	Waiting  int64 `json:"waiting"`
	InFlight int64 `json:"in_flight"`
	Delayed  int64 `json:"delayed"`
	// Complete reports that the counts cover every partition. For a partition that is not
	// covered, uncommitted messages count as waiting unless better data is available.
	Complete bool `json:"complete"`
}

// DeadLetter describes the redrive policies that link a queue to other queues.
type DeadLetter struct {
	Target          string `json:"target"` // name of the queue, "" = none
	TargetExists    bool   `json:"target_exists"`
	MaxReceiveCount int    `json:"max_receive_count"` // 0 = no policy
	// Sources are the queues that use this queue as their dead-letter queue.
	Sources        []string `json:"sources"`
	SourcesOmitted bool     `json:"sources_omitted"` // Sources or Subscriptions is truncated
	// Subscriptions are the SNS subscriptions that use this queue as their dead-letter queue.
	Subscriptions []Subscription `json:"subscriptions"`
}

// Subscription identifies the subscription of a queue to an SNS topic.
type Subscription struct {
	Topic string `json:"topic"`
	Queue string `json:"queue"`
}

// Partition is one partition of a queue's topic.
type Partition struct {
	ID       int64    `json:"id"`
	Shard    *int     `json:"shard,omitempty"` // nil if the queue has one shard
	KeyRange KeyRange `json:"key_range"`
	Parents  []int64  `json:"parents"`
	Children []int64  `json:"children"`
	// Active reports whether the partition accepts writes. A split partition does not.
	Active          bool  `json:"active"`
	StartOffset     int64 `json:"start_offset"`     // offset of the first stored message
	EndOffset       int64 `json:"end_offset"`       // offset after the last message
	CommittedOffset int64 `json:"committed_offset"` // all messages before it are finished
	// Waiting, InFlight and Delayed are null where this gateway does not serve the
	// partition.
	Waiting  *int64 `json:"waiting"`
	InFlight *int64 `json:"in_flight"`
	Delayed  *int64 `json:"delayed"`
	// Owner is the address of the gateway that serves the partition, "" = none.
	Owner      string `json:"owner"`
	ServedHere bool   `json:"served_here"`
	Write      Write  `json:"write"`
	Trouble    string `json:"trouble"` // "" = none
}

// KeyRange is a partition's range of keys, which are MD5 sums of message group IDs, in lowercase
// hexadecimal.
type KeyRange struct {
	From string `json:"from"` // inclusive, "" = from the beginning
	To   string `json:"to"`   // exclusive, "" = to the end
}

// Write holds the write statistics of a partition.
type Write struct {
	// BytesPerSecond is the rate of all writers over the last minute.
	BytesPerSecond float64 `json:"bytes_per_second"`
	// LimitBytesPerSecond is the write speed that the topic allows a partition, or 0 if unknown.
	LimitBytesPerSecond int64 `json:"limit_bytes_per_second"`
	// The remaining fields cover only this gateway, since it started writing to the topic.
	SentMessages   int64 `json:"sent_messages"`
	SentBytes      int64 `json:"sent_bytes"`
	ThrottledSends int64 `json:"throttled_sends"`
	QueuedBytes    int64 `json:"queued_bytes"` // waiting for the server now
}

// Failure is the body of an error response.
type Failure struct {
	Version int    `json:"version"`
	Error   string `json:"error"`
}

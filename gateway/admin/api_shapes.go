package admin

// APIVersion is the version of the JSON below /api/. Fields may be added without a new
// one; what is there keeps name, type and meaning.
const APIVersion = 1

// QueueList is the answer of GET /api/queues.
type QueueList struct {
	Version int `json:"version"`
	// Queues in the order of their names.
	Queues []QueueEntry `json:"queues"`
	// NextPageToken asks for the next page; "" on the last one.
	NextPageToken string `json:"next_page_token"`
	// Trouble says why the list may be old; "" when it is not.
	Trouble string `json:"trouble"`
}

// GatewayList is the answer of GET /api/gateways.
type GatewayList struct {
	Version int `json:"version"`
	// Several: this gateway knows of others. Otherwise it is alone, and the list is empty.
	Several bool `json:"several"`
	// Gateways in the order of their names; never null.
	Gateways []Gateway `json:"gateways"`
	// Trouble says why this gateway is none of them at present; "" when it is.
	Trouble string `json:"trouble"`
}

// Gateway is one of several gateways before a database.
type Gateway struct {
	Name    string `json:"name"`
	Address string `json:"address"` // for other gateways
	Self    bool   `json:"self"`    // it is the one that answers
	Queues  int    `json:"queues"`  // it is the home of so many
	// Trouble is why the one that answers cannot reach it; "" is none.
	Trouble string `json:"trouble"`
}

// QueueEntry is one queue of a list.
type QueueEntry struct {
	Name     string `json:"name"`
	FIFO     bool   `json:"fifo"`
	Topic    string `json:"topic"` // absolute path
	Consumer string `json:"consumer"`
	Created  int64  `json:"created"` // seconds since 1970
	// Open: in use by this gateway.
	Open bool `json:"open"`
	// Home is the name of the gateway that serves it; "" where this one is alone, or none is known.
	Home string `json:"home"`
	// Trouble that the gateway knows without a request; "" is none.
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

// Queue is the answer of GET /api/queues/<name>.
type Queue struct {
	Version int `json:"version"`
	// Time of the answer, milliseconds since 1970.
	Time     int64  `json:"time_ms"`
	Name     string `json:"name"`
	ARN      string `json:"arn"`
	FIFO     bool   `json:"fifo"`
	Topic    string `json:"topic"` // absolute path
	Consumer string `json:"consumer"`
	Created  int64  `json:"created"`  // seconds since 1970
	Modified int64  `json:"modified"` // its attributes; seconds since 1970
	// Home is that of QueueEntry.
	Home string `json:"home"`
	// State is StateOpen, StateOpening or StateClosed.
	State string `json:"state"`
	// Troubles of the queue, those of its partitions aside; never null.
	Troubles   []string          `json:"troubles"`
	Attributes map[string]string `json:"attributes"`
	Tags       map[string]string `json:"tags"`
	Counts     QueueCounts       `json:"counts"`
	DeadLetter DeadLetter        `json:"dead_letter"`
	// Partitions by id.
	Partitions []Partition `json:"partitions"`
	// PartitionsOmitted is how many there are beyond the bound.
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
	// Complete: no partition is missing. Otherwise what is not committed counts as
	// waiting where nothing better is known.
	Complete bool `json:"complete"`
}

// DeadLetter is how a queue stands to others by their redrive policies.
type DeadLetter struct {
	Target          string `json:"target"` // name of the queue, "" = none
	TargetExists    bool   `json:"target_exists"`
	MaxReceiveCount int    `json:"max_receive_count"` // 0 = no policy
	// Sources are the queues that this one is the target of.
	Sources        []string `json:"sources"`
	SourcesOmitted bool     `json:"sources_omitted"` // there are more
}

// Partition is one partition of a queue's topic.
type Partition struct {
	ID       int64    `json:"id"`
	KeyRange KeyRange `json:"key_range"`
	Parents  []int64  `json:"parents"`
	Children []int64  `json:"children"`
	// Active: it takes messages. One that was split does not.
	Active          bool  `json:"active"`
	StartOffset     int64 `json:"start_offset"`     // of the first message that is stored
	EndOffset       int64 `json:"end_offset"`       // behind the last message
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

// KeyRange is the part of the key space, of MD5 sums of message groups, in lower-case
// hexadecimal digits.
type KeyRange struct {
	From string `json:"from"` // inclusive, "" = from the beginning
	To   string `json:"to"`   // exclusive, "" = to the end
}

// Write is what is written to a partition.
type Write struct {
	// BytesPerSecond over the last minute, of all writers.
	BytesPerSecond float64 `json:"bytes_per_second"`
	// What follows is of this gateway alone, since it began to write to the topic.
	SentMessages   int64 `json:"sent_messages"`
	SentBytes      int64 `json:"sent_bytes"`
	ThrottledSends int64 `json:"throttled_sends"`
	QueuedBytes    int64 `json:"queued_bytes"` // waiting for the server now
}

// Failure is the answer to a request that was not served.
type Failure struct {
	Version int    `json:"version"`
	Error   string `json:"error"`
}

package operator

// The states of a message.
const (
	StateVisible  = "visible"   // includes messages whose group is blocked
	StateInFlight = "in_flight" // includes messages that are being moved to another queue
	StateDelayed  = "delayed"
	StateDeleted  = "deleted" // finished, but a replay can send it again
)

const (
	// MaxMessageLimit bounds the messages of one page, and so those that one request changes.
	MaxMessageLimit = 1000
	// MaxBodyLimit bounds the bytes that are shown of one body.
	MaxBodyLimit = 2 << 20
)

// Message is a message of a queue. Its texts come from clients, and may contain any character.
type Message struct {
	ID        string `json:"id"`
	Partition int64  `json:"partition"`
	Offset    int64  `json:"offset"`
	// State is StateVisible, StateInFlight, StateDelayed or StateDeleted.
	State string `json:"state"`
	// Moving reports that the message is in flight because it is being moved to another queue.
	Moving bool `json:"moving"`
	// Sent, FirstReceived and VisibleAt are milliseconds since 1970. FirstReceived is 0 before
	// the first receive. VisibleAt is 0 for a message that is visible or moving.
	Sent          int64 `json:"sent_ms"`
	FirstReceived int64 `json:"first_received_ms"`
	VisibleAt     int64 `json:"visible_at_ms"`
	// Arrived is when it was written to this queue. For a dead letter, that is when it was moved.
	Arrived int64 `json:"arrived_ms"`
	// ReceiveCount includes the receives in the source queue of a dead letter.
	ReceiveCount    int    `json:"receive_count"`
	Group           string `json:"group"`
	DeduplicationID string `json:"deduplication_id"`
	SenderID        string `json:"sender_id"`
	TraceHeader     string `json:"trace_header"`
	// DeadLetterSource is the name of the queue that a dead letter came from, or "". If
	// DeadLetterSubscription is set, it is the queue to which that subscription could not deliver.
	DeadLetterSource       string `json:"dead_letter_source"`
	DeadLetterSubscription string `json:"dead_letter_subscription"` // ARN
	DeadLetterReason       string `json:"dead_letter_reason"`
	// Attributes is never null.
	Attributes []MessageAttribute `json:"attributes"`
	Body       Body               `json:"body"`
}

// MessageAttribute is an attribute that the sender gave a message.
type MessageAttribute struct {
	Name string `json:"name"`
	Type string `json:"type"`
	// Value is base64 if Type begins with "Binary".
	Value string `json:"value"`
	// Truncated reports that Value is cut off, because the attributes exceed what SQS allows.
	Truncated bool `json:"truncated"`
}

// Body is the body of a message, decompressed if possible.
type Body struct {
	// Text is the body if it is valid UTF-8. Otherwise it is "" and Binary holds the body.
	Text   string `json:"text"`
	Binary []byte `json:"base64,omitempty"`
	// Size is the length of the whole body in bytes, and StoredSize its length before decompression.
	Size       int `json:"size"`
	StoredSize int `json:"stored_size"`
	// Truncated reports that Text or Binary holds only the beginning.
	Truncated bool `json:"truncated"`
	// Encoding is the BodyEncoding that a receiver gets, or "".
	Encoding string `json:"encoding"`
	// Trouble explains why the body could not be decompressed, or is "". If it is set, the body
	// is the stored bytes.
	Trouble string `json:"trouble"`
}

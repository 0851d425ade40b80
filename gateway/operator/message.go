package operator

import (
	"fmt"
	"slices"
)

// The states of a message.
const (
	StateVisible  = "visible"   // includes messages whose group is blocked
	StateInFlight = "in_flight" // includes messages that are being moved to another queue
	StateDelayed  = "delayed"
	StateDeleted  = "deleted" // no longer in the queue, but a replay can send it again
)

const (
	// MaxMessageLimit is the most messages that one request can list or change.
	MaxMessageLimit = 1000
	// MaxBodyLimit bounds the bytes that are shown of one body.
	MaxBodyLimit = 2 << 20
)

// Message is a message of a queue. Its texts come from clients, and may contain any character.
type Message struct {
	// ID is the `MessageId`.
	ID string `json:"id"`
	// Partition is the partition that stores the message.
	Partition int64 `json:"partition"`
	// Offset is its offset in that partition.
	Offset int64 `json:"offset"`
	// State is `visible`, `in_flight`, `delayed` or `deleted`.
	State string `json:"state"`
	// Moving reports whether it is in flight because it is being moved to another queue.
	Moving bool `json:"moving"`
	// Stalled reports whether it is being moved, and the other queue's disk is full or its writes have failed for a minute.
	// It can then be deleted. See docs/guarantees.md#messages-that-move-to-another-queue.
	Stalled bool `json:"stalled,omitempty"`
	// Rejected reports whether it is in flight because the queue that it was to be moved to has rejected it, or is missing.
	Rejected bool `json:"rejected,omitempty"`
	// TooLarge reports whether it is held in flight because it exceeds `receive.max_response_bytes`. It can be deleted or
	// redriven. See docs/edge-cases.md#receives.
	TooLarge bool `json:"too_large,omitempty"`
	// Paused reports whether it is in flight because a client has paused it. It can be deleted or redriven. See
	// docs/compatibility.md#pause-a-message.
	Paused bool `json:"paused,omitempty"`
	// PauseCount is its `ApproximatePauseCount`. It is 0 if no client has paused it.
	PauseCount int `json:"pause_count,omitempty"`
	// Sent is the `SentTimestamp`, as in ReceiveMessage. For a dead letter, this field and those on receives include its time
	// in the source queue.
	Sent int64 `json:"sent_ms"`
	// FirstReceived is when it was first received, in milliseconds since 1970. It is 0 if it was never received, or if it is
	// deleted.
	FirstReceived int64 `json:"first_received_ms"`
	// VisibleAt is the end of its visibility timeout, pause or delay, in milliseconds since 1970. It is 0 if it is visible, moving or too large.
	VisibleAt int64 `json:"visible_at_ms"`
	// Arrived is when it was sent or moved to this queue, in milliseconds since 1970.
	Arrived int64 `json:"arrived_ms"`
	// ReceiveCount counts its receives. It is 0 if the message is deleted.
	ReceiveCount int `json:"receive_count"`
	// Group is the `MessageGroupId`, or empty.
	Group string `json:"group"`
	// DeduplicationID is the `MessageDeduplicationId`, or empty.
	DeduplicationID string `json:"deduplication_id"`
	// SenderID is the `SenderId`, or empty.
	SenderID string `json:"sender_id"`
	// TraceHeader is the `AWSTraceHeader`, or empty.
	TraceHeader string `json:"trace_header"`
	// DeadLetterSource is the name of a dead letter's source queue, or empty.
	DeadLetterSource string `json:"dead_letter_source"`
	// DeadLetterSubscription is the ARN of the subscription that could not deliver it to that source, or empty.
	DeadLetterSubscription string `json:"dead_letter_subscription"`
	// DeadLetterReason explains why a dead letter is here.
	DeadLetterReason string `json:"dead_letter_reason"`
	// Attributes holds its message attributes. It is never null.
	Attributes []MessageAttribute `json:"attributes"`
	// Producer is the producer ID of its Topic API writer, or of the gateway that has written it.
	Producer string `json:"producer,omitempty"`
	// Metadata holds the metadata items that no other field shows, without the gateway's own. See docs/topic-api.md#metadata.
	Metadata []MetadataItem `json:"metadata,omitempty"`
	// MetadataOmitted counts the items that are left out, because together they exceed 64 KiB.
	MetadataOmitted int `json:"metadata_omitted,omitempty"`
	// Body is its body, decompressed if possible.
	Body Body `json:"body"`
}

// Truncated reports whether a part of the body, the attributes or the metadata is left out.
func (m *Message) Truncated() bool {
	cutsAttribute := slices.ContainsFunc(m.Attributes, func(a MessageAttribute) bool { return a.Truncated })
	return m.Body.Truncated || cutsAttribute || m.MetadataOmitted > 0
}

// HoldsBackRedrive reports whether a message in flight keeps a redrive from taking the later messages of its FIFO group.
// A paused message does not if the redrive has selected it too.
func (m *Message) HoldsBackRedrive(selected bool) bool {
	goesAlong := m.Paused && selected
	return !m.Moving && !m.TooLarge && !goesAlong
}

// MessageAttribute is an attribute that the sender gave a message.
type MessageAttribute struct {
	// Name is the attribute's name.
	Name string `json:"name"`
	// Type is its data type.
	Type string `json:"type"`
	// Value is its value, in base64 if the type begins with `Binary`.
	Value string `json:"value"`
	// Truncated reports whether the value is cut off, because the values together exceed 1 MiB.
	Truncated bool `json:"truncated"`
}

// MetadataItem is a metadata item of a topic message.
type MetadataItem struct {
	// Key is the item's key.
	Key string `json:"key"`
	// Value is its value.
	Value string `json:"value"`
	// Base64 reports whether the value is in base64, because it is not valid UTF-8.
	Base64 bool `json:"base64"`
}

// Body is the body of a message, decompressed if possible.
type Body struct {
	// Text is the body if it is valid UTF-8, and otherwise empty.
	Text string `json:"text"`
	// Binary is the body if it is not valid UTF-8.
	Binary []byte `json:"base64,omitempty"`
	// Size is the length of the whole body in bytes, after decompression.
	Size int `json:"size"`
	// StoredSize is its length before decompression.
	StoredSize int `json:"stored_size"`
	// Truncated reports whether only the beginning is shown, because the body exceeds `body_limit`.
	Truncated bool `json:"truncated"`
	// Encoding is the `BodyEncoding` that a receiver gets without `YdbDecodeBodies`, or empty.
	Encoding string `json:"encoding"`
	// LastError explains why the body is shown and searched as stored: it is corrupt, has an unknown codec, or decompresses
	// beyond 8 MiB.
	LastError string `json:"trouble"`
}

// Share names n of total messages, for the middle of a sentence.
func Share(n, total int64) string {
	switch {
	case total != 1:
		return fmt.Sprintf("%d of the %d messages", n, total)
	case n == 0:
		return "no message"
	}
	return "the only message"
}

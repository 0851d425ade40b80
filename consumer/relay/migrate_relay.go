// Release 0.3 stored each subscription with a dedicated YDB consumer. The backlog of such a consumer is delivered through
// a Router, until the subscription is converted to a cursor.

package relay

import (
	"context"

	"sqsgate/codec"
)

// Router delivers the messages of one subscription. It is called for several partitions at once.
type Router interface {
	// Start returns the offset of the subscription's first message in a partition.
	Start(partition int64) int64
	// Deliver writes, in order, each message that should go to a queue. It returns how many messages
	// at the front are finished. The rest are passed again, possibly in another process.
	//
	// A topic takes a message for a repetition if it has a later one. So Deliver must not write to
	// one topic while the write of an earlier message to another topic is in doubt.
	Deliver(ctx context.Context, batch []Message, w Writer) (done int, err error)
}

// Message is a message of the subscription's topic.
type Message struct {
	Partition, Offset int64
	Millis            int64 // write time
	Record            codec.Record
}

// Outgoing is the record to write for the message at an index of the batch.
type Outgoing struct {
	Index     int
	Record    codec.Record
	MessageID string // of the SNS message
}

// Writer writes the records of one batch. Each reaches a topic at most once, however often it is
// written.
type Writer interface {
	// Write returns how many records at the front are durable. If that is not all, the error is a
	// *RejectedError for the next one, or means that the outcome of the rest is unknown.
	Write(ctx context.Context, topic string, records []Outgoing) (written int, err error)
}

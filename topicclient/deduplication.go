package topicclient

import (
	"fmt"
	"time"

	"sqsgate/codec"
)

// A FIFO queue compares the messages of five minutes. For a send, it leaves a margin, because the send was already
// accepted.
const deduplicationInterval, sendMargin = 5 * time.Minute, 5 * time.Second

// Deduplication is what a FIFO queue compares to recognize a repeated write. It assumes the narrower
// DeduplicationScope.
type Deduplication struct {
	// Key is equal for the messages that are compared. It can be binary.
	Key string
	// Queue identifies the queue that got the SendMessage call, and its last purge. It is 0 for other messages.
	Queue int64
	// Since is the write time after which a delivered message counts.
	Since time.Time
}

// Repeats reports whether the queue drops the message, given the write time and the Queue of the last delivered one
// with its Key.
func (d *Deduplication) Repeats(writtenAt time.Time, queue int64) bool {
	return writtenAt.After(d.Since) && (d.Queue == queue || d.Queue == 0 || queue == 0)
}

// deduplicationOf follows rules.deduplicationKey of package consumer.
func deduplicationOf(record codec.Record, m *Received) *Deduplication {
	header := codec.Peek(record)
	if header.DeduplicationID == "" {
		return nil
	}
	d := &Deduplication{Since: m.WrittenAt.Add(-deduplicationInterval)}
	scope := int64(-1) // all partitions
	if stamp, stamped := codec.StampOf(record); stamped && codec.MayBeSend(record) {
		d.Queue = int64(stamp.Incarnation+stamp.Generation) | 1
		d.Since = time.UnixMilli(max(d.Since.Add(sendMargin).UnixMilli(), int64(stamp.Generation)))
	} else if !codec.IsLibraryWrite(record) {
		scope = m.Partition
	}
	d.Key = fmt.Sprintf("%d %q%s", scope, header.Group(&record, true), header.DeduplicationID)
	return d
}

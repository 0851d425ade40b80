package topicclient

import (
	"context"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	topicapi "sqsgate/internal/ydb"
)

// A Reader skips a redriven or replayed copy only if it cannot have missed the original. This file has the ways to miss
// one that the consumer's marks do not show yet: an expiry, and a stored position that has passed the message.

// watermark is a time in Unix milliseconds that only rises.
type watermark struct{ atomic.Int64 }

// raise reports whether the time was earlier.
func (w *watermark) raise(to int64) bool {
	for old := w.Load(); old < to; old = w.Load() {
		if w.CompareAndSwap(old, to) {
			return true
		}
	}
	return false
}

// consumerAt returns the consumer of a buffered message. Its Added is the write time from which it has missed nothing.
func (r *Reader) consumerAt(a *assignment, e *fetched) Consumer {
	c := a.consumer
	if !c.Added.IsZero() {
		// An older message may have expired unread in any partition, unnoticed by this Reader.
		keptSince := max(e.arrived.UnixMilli(), e.writtenAt) - a.keptUnread.Milliseconds()
		c.Added = time.UnixMilli(max(c.Added.UnixMilli(), keptSince, r.missedBefore.Load()))
	}
	return c
}

// noteMissed records that a partition is about to start beyond its commit. It also marks the consumer, because the next
// commit hides that gap from later Readers. began is the present Consumer.Added.
func (s *session) noteMissed(ctx context.Context, partition int64, began time.Time) {
	limited, cancel := context.WithTimeout(ctx, topicapi.ResponseTimeout)
	defer cancel()
	d, err := s.offsets.next(limited, true)
	if ctx.Err() != nil {
		return // The partition's next assignment has the same gap.
	}
	if err != nil || d.Partition(partition) == nil {
		s.missedBefore.raise(math.MaxUint32 * 1000)
		return
	}

	lastWrite := d.Partition(partition).LastWrite
	if !lastWrite.IsZero() && lastWrite.Before(began) {
		return
	}
	isNews := s.missedBefore.raise(1000 * topicapi.SecondAfterWrites(d))
	if !isNews || !d.ReadFrom.IsZero() { // The mark would replace the start time.
		return
	}
	mark := &Ydb_Topic.AlterTopicRequest{Path: s.topic, AlterConsumers: []*Ydb_Topic.AlterConsumer{topicapi.MarkReaderBegin(d, s.consumer.Name)}}
	if _, err := topicapi.AlterTopic(limited, s.topics, mark); err != nil {
		s.warn("cannot record that messages were missed, so a later Reader may skip their copies", slog.Int64("partition", partition), slog.Any("error", err))
	}
}

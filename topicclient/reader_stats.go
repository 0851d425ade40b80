package topicclient

import (
	"sync/atomic"
	"time"
)

// ReaderStats describes a [Reader] since it was opened. Package topicclient/metrics exports it to Prometheus.
type ReaderStats struct {
	// Topic is the topic's absolute path, and Consumer the name of the consumer.
	Topic, Consumer string

	// Handled counts the messages that the application has finished, and Skipped the bad and undecodable ones that it has passed.
	Handled, Skipped int64
	// HandledBytes is the size of the handled messages' uncompressed bodies and attributes.
	HandledBytes int64
	// Failures counts the calls of a handler or of [Positions] that have returned an error.
	Failures int64
	// Reconnects counts the read sessions after the first.
	Reconnects int64

	// Partitions is the number of partitions that the Reader has now, without those that are split and finished.
	Partitions int64
	// Blocked is the number of partitions that wait at a message for which the handler fails. If there are any,
	// BlockedPartition is the lowest of them, and BlockedOffset the offset of its message.
	Blocked, BlockedPartition, BlockedOffset int64
	// BufferedBytes is the memory of the messages that are read ahead; see ReaderOptions.BufferBytes.
	BufferedBytes int64
	// Lag is the age of the oldest unfinished message in the buffer, by its write time. It is 0 if the buffer is empty,
	// as it is during an outage.
	Lag time.Duration
}

type readerCounters struct{ handled, skipped, bytes, failures atomic.Int64 }

// Stats returns the Reader's current statistics.
func (r *Reader) Stats() ReaderStats {
	s := ReaderStats{
		Topic:        r.topic,
		Consumer:     r.consumer.Name,
		Handled:      r.counters.handled.Load(),
		Skipped:      r.counters.skipped.Load(),
		HandledBytes: r.counters.bytes.Load(),
		Failures:     r.counters.failures.Load(),
	}

	in := r.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	s.Reconnects = max(0, in.sessions-1)
	for _, a := range in.assigned {
		s.BufferedBytes += a.memory()
		if !a.complete() {
			s.Partitions++
		}
		if len(a.queue) > 0 {
			s.Lag = max(s.Lag, time.Since(time.UnixMilli(a.queue[0].writtenAt)))
		}
		if !a.blocked {
			continue
		}
		if s.Blocked == 0 || a.partition < s.BlockedPartition {
			s.BlockedPartition = a.partition
			s.BlockedOffset = a.badOffset
		}
		s.Blocked++
	}
	return s
}

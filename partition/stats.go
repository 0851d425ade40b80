package partition

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sqsgate/internal/clock"
	"sqsgate/partition/writes"
)

// Statistics are the statistics of this process's writes to a partition. They are reset when the
// topic has been idle for Options.IdleTimeout.
type Statistics struct {
	Messages  int64 // acknowledged
	Bytes     int64 // data bytes of the acknowledged messages
	Throttled int64 // messages that got ErrThrottled
	Queued    int64 // bytes currently waiting for a response
}

// counters holds the counters behind a partition's Statistics. It outlives the partition's writer.
type counters struct {
	messages, bytes, throttled atomic.Int64
	// quotaBytes is the data bytes plus the metadata and storedOverhead, as the write quota counts them.
	quotaBytes atomic.Int64
	// atLimit is when a limit of the partition last throttled a message, as a clock.Steady value.
	atLimit atomic.Int64
	// byFIFORate means that the last throttled message hit the FIFO rate limit, not the write speed.
	byFIFORate atomic.Bool
}

// countersOf returns the counters of a partition. The caller holds mu for writing.
func (t *topic) countersOf(id int64) *counters {
	stats := t.countersByID[id]
	if stats == nil {
		stats = new(counters)
		t.countersByID[id] = stats
	}
	return stats
}

// pruneCounters drops the counters of partitions that DescribeTopic no longer lists and that have no writer. The
// caller holds mu for writing.
func (t *topic) pruneCounters() {
	if t.current == nil {
		return
	}
	for id := range t.countersByID {
		_, listed := t.current.Info(id)
		retiring := slices.ContainsFunc(t.retiring, func(w *writer) bool { return w.id == id })
		if !listed && !retiring && t.writers[id] == nil {
			delete(t.countersByID, id)
		}
	}
}

// Statistics returns the statistics of each partition of a topic that this process wrote to. It
// makes no server call and does not count as a use of the topic.
func (p *Pool) Statistics(path string) map[int64]Statistics {
	t := p.existing(path)
	if t == nil {
		return nil
	}
	return t.writeStats()
}

// Writes returns the totals of this process's sends to a topic, and the partitions that it last saw. Like Statistics, it
// reads only memory, and starts again from the zero value when the topic has been idle.
func (p *Pool) Writes(path string) (totals writes.Totals, layout writes.Layout) {
	t := p.existing(path)
	if t == nil {
		return totals, layout
	}

	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, stats := range t.countersByID {
		totals.Messages += stats.messages.Load()
		totals.Bytes += stats.quotaBytes.Load()
		totals.Rejected += stats.throttled.Load()
	}

	if t.current != nil {
		layout.Active = int64(len(t.current.Active()))
		layout.LastID = slices.Max(t.current.Active())
		layout.WriteSpeed = t.quota.speed
	}
	return totals, layout
}

// LastThrottled returns when the FIFO rate or the write speed of an active partition last made this process reject a
// message, and which of them did. It returns the zero time if no message was rejected since the topic was last idle.
// An overloaded server does not count.
func (p *Pool) LastThrottled(path string) (last time.Time, byFIFORate bool) {
	t := p.existing(path)
	if t == nil {
		return last, false
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, w := range t.writers {
		if at := w.stats.atLimit.Load(); at != 0 && clock.FromSteady(at).After(last) {
			last = clock.FromSteady(at)
			byFIFORate = w.stats.byFIFORate.Load()
		}
	}
	return last, byFIFORate
}

// LastDelayed returns the last time at which a limit had been delaying or rejecting this process's sends to an active
// partition for several seconds in a row. byMessageRate means that the limit was the FIFO rate or the server's own
// limit on messages, and not the write speed. The time is zero if that has not happened since the partition was last
// idle.
func (p *Pool) LastDelayed(path string) (last time.Time, byMessageRate bool) {
	t := p.existing(path)
	if t == nil {
		return last, false
	}

	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, w := range t.writers {
		if at, byRate := w.gate.lastDelayed(); at.After(last) {
			last = at
			byMessageRate = byRate
		}
	}
	return last, byMessageRate
}

// AtLimit reports whether err is a rejection by the FIFO rate or the write speed of a partition, and by which of them.
// It compares text, because an ErrThrottled from another process keeps only the text of its cause.
func AtLimit(err error) (atLimit, byFIFORate bool) {
	is := func(cause error) bool { return strings.Contains(err.Error(), cause.Error()) }
	if !errors.Is(err, ErrThrottled) || is(errServerOverload) {
		return false, false
	}
	return true, !is(errBacklog) && !is(errQueueFull)
}

// FIFORate returns the messages per second that each partition of a FIFO topic accepts.
func (p *Pool) FIFORate() int { return p.opts.FIFORate }

func (t *topic) writeStats() map[int64]Statistics {
	t.mu.RLock()
	countersByID := maps.Clone(t.countersByID)
	queued := make(map[int64]int64, len(t.writers))
	for id, w := range t.writers {
		queued[id] += w.gate.queued.Load() + w.gate.waiting.Load()
	}
	for _, w := range t.retiring {
		queued[w.id] += w.gate.queued.Load() + w.gate.waiting.Load()
	}
	t.mu.RUnlock()
	out := make(map[int64]Statistics, len(countersByID))
	for id, stats := range countersByID {
		out[id] = Statistics{
			Messages: stats.messages.Load(), Bytes: stats.bytes.Load(),
			Throttled: stats.throttled.Load(), Queued: queued[id],
		}
	}
	return out
}

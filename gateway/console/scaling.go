package console

import (
	"cmp"
	"context"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/partition/writes"
)

const (
	// scalingMaxAge is how long the list of queues caches the partitions and write rates of the queues on screen. For other
	// queues, they are fetched only to sort by throughput.
	scalingMaxAge   = 15 * time.Second
	describeTimeout = 3 * time.Second
	// A queue counts as throttled for throttledSpan after a send was rejected or delayed.
	throttledSpan = time.Minute
	// saturation is the fraction of a limit above which a partition counts as being at that limit. A measured rate
	// stays a little below the limit even during throttling.
	saturation = 0.95
)

// scaling compares a queue's write rate with the capacity of its partitions.
type scaling struct {
	catalog.TopicLoad
	FIFORate      int64 // messages per second of one partition; 0 for a standard queue
	WriteSpeedOff bool  // as in Options
	// Messages is the current rate and MessageLimit the capacity, in messages per second. They are set only for a writable
	// FIFO queue whose rate is known.
	Messages, MessageLimit float64
	// HeldBack means that sends were recently throttled. ByMessageRate means that a messages-per-second limit was the cause.
	HeldBack, ByMessageRate bool
	// Relieved means that sends were throttled recently, but not within the last sampleInterval.
	Relieved bool
	// heldBackFor is how long sends have been throttled without a break, and unchangedFor how long the
	// queue's attributes have been unchanged.
	heldBackFor, unchangedFor time.Duration
}

// scalingOf returns a queue's write rate and capacity, or nil if they have not been fetched yet.
func (c *Console) scalingOf(q *catalog.Queue) *scaling {
	load := c.sampler.recorded(keyOfQueue(q)).load
	if load.Active == 0 {
		return nil
	}
	return scalingAt(&c.opts, c.sampler.history, q, load)
}

// scalingAt combines the load of a queue's topic with what the gateway and the history know of its throttling.
func scalingAt(opts *Options, h *history, q *catalog.Queue, load catalog.TopicLoad) *scaling {
	stats := h.stats(keyOfQueue(q))
	throttledAt, byMessageRate := opts.Gateway.LastThrottled(q)
	s := &scaling{
		TopicLoad: load, WriteSpeedOff: opts.WriteSpeedOff,
		HeldBack: time.Since(throttledAt) < throttledSpan, ByMessageRate: byMessageRate,
		heldBackFor:  h.heldBackFor(keyOfQueue(q)),
		unchangedFor: time.Since(time.Unix(max(q.Created, q.Modified), 0)),
	}
	s.Relieved = s.HeldBack && time.Since(throttledAt) >= sampleInterval
	if q.FIFO {
		s.FIFORate = int64(opts.Gateway.FIFORate())
	}
	if q.FIFO && !receiveOnly(q) && stats.HasRates { // The limit on messages per second applies only to sends through a gateway.
		s.Messages = stats.In
		s.MessageLimit = float64(load.Active * s.FIFORate)
	}
	return s
}

// ByteLimit returns the bytes per second that the active partitions accept.
func (s *scaling) ByteLimit() int64 { return s.Active * s.WriteSpeed }

// LimitedByMessages reports whether the queue is closer to its messages-per-second limit than to its bytes-per-second limit.
func (s *scaling) LimitedByMessages() bool {
	return s.MessageLimit > 0 && s.Messages*float64(s.ByteLimit()) >= float64(s.Bytes)*s.MessageLimit
}

// atMessageRate reports whether the limit on messages per second throttles the queue. It uses the recorded cause of
// recent rejections or delays. If there were none, it compares the measured rate with the limit.
func (s *scaling) atMessageRate() bool {
	if s.HeldBack {
		return s.ByMessageRate
	}
	return s.MessageLimit > 0 && s.Messages >= saturation*s.MessageLimit
}

// AtMaximum reports whether no partition can split.
func (s *scaling) AtMaximum() bool { return s.Active >= s.Max }

// Throttled reports whether sends are rejected or delayed. It also compares the measured rates with the
// limits, to detect throttling of other gateways and Topic API writers.
func (s *scaling) Throttled() bool {
	atWriteSpeed := !s.WriteSpeedOff && s.WriteSpeed > 0 && float64(s.BusiestBytes) >= saturation*float64(s.WriteSpeed)
	return s.HeldBack || atWriteSpeed || s.atMessageRate()
}

// pressure returns a queue's sort key: its utilization of the message limit or the byte limit,
// whichever is higher. A throttled queue ranks above all others.
func (c *Console) pressure(q *catalog.Queue) float64 {
	const full, throttled = 1, 2

	s := c.scalingOf(q)
	switch {
	case s == nil:
		return 0
	case s.Throttled():
		return throttled
	case s.LimitedByMessages():
		return min(s.Messages/s.MessageLimit, full)
	}
	return min(float64(s.Bytes)/float64(max(s.ByteLimit(), 1)), full)
}

// busy returns the queues that are known to get messages or to be throttled.
func (s *sampler) busy(queues []*catalog.Queue) (busy []*catalog.Queue) {
	for _, q := range queues {
		throttledAt, _ := s.counter.LastThrottled(q)
		if time.Since(throttledAt) < throttledSpan || s.stats(keyOfQueue(q)).In > 0 {
			busy = append(busy, q)
		}
	}
	return busy
}

// describe refreshes the partitions and write rates that are older than maxAge, in the background (see sampler.start).
func (s *sampler) describe(slots chan struct{}, queues []*catalog.Queue, maxAge, wait time.Duration) {
	s.start(slots, wait, func() {
		inBatch(s.lifetime, queues, func(q *catalog.Queue) {
			if !s.claimLoad(keyOfQueue(q), maxAge) {
				return
			}
			ctx, cancel := context.WithTimeout(s.lifetime, describeTimeout)
			defer cancel()
			load, _ := s.counter.TopicLoad(ctx, q) // On an error, counting the queue's messages fails too, and shows the cause.
			s.setLoad(keyOfQueue(q), load)
		})
	})
}

// claimLoad reports whether a topic's write statistics are due for a refresh. If so, it returns false to other callers
// for maxAge.
func (h *history) claimLoad(key queueKey, maxAge time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(key)
	if time.Since(r.described) < maxAge {
		return false
	}
	r.described = time.Now()
	return true
}

func (h *history) setLoad(key queueKey, load catalog.TopicLoad) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.record(key).load = load
	h.observe(key, writes.Layout{Active: load.Active, LastID: load.LastID, WriteSpeed: load.WriteSpeed}, true)
}

// noteThrottling records whether a queue's sends were throttled in the last sampleInterval.
func (h *history) noteThrottling(key queueKey, throttledAt time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(throttledAt) < sampleInterval {
		r := h.record(key)
		r.heldBackSince = cmp.Or(r.heldBackSince, throttledAt)
	} else if r := h.records[key]; r != nil {
		r.heldBackSince = time.Time{}
	}
}

// heldBackFor returns how long a queue's sends have been throttled without a break.
func (h *history) heldBackFor(key queueKey) time.Duration {
	if since := h.recorded(key).heldBackSince; !since.IsZero() {
		return time.Since(since)
	}
	return 0
}

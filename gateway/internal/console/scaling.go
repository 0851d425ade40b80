package console

import (
	"context"
	"time"

	"sqsgate/gateway/catalog"
)

const (
	// The topics of the rows on a page are described again after scalingMaxAge. Other topics are not described.
	scalingMaxAge = 15 * time.Second
	// describeTimeout bounds the description of one topic.
	describeTimeout = 3 * time.Second
	// A queue counts as throttled for throttledSpan after a send was rejected.
	throttledSpan = time.Minute
	// saturation is the share of a limit from which a partition counts as being at that limit. A measured
	// rate stays a little below the limit that holds it back.
	saturation = 0.95
	// unevenRatio is how many times the bytes of the idlest partition the busiest one must exceed for the load to be
	// uneven. Key ranges of different sizes explain a ratio of 2.
	unevenRatio = 4
)

// scaling compares the writes to a queue with what its partitions accept.
type scaling struct {
	catalog.TopicLoad
	FIFORate      int64 // messages per second of one partition; 0 for a standard queue
	WriteSpeedOff bool  // as in Options
	// Messages is the rate of writes, and MessageLimit what the active partitions accept. Both are 0 unless
	// the queue is a FIFO queue with a known rate.
	Messages, MessageLimit float64
	// Rejected means that a send through this gateway was recently rejected because its partition was at a limit.
	// ByFIFORate means that the limit was the message rate.
	Rejected, ByFIFORate bool
}

// scalingOf returns the scaling of a queue, or nil if its topic has not been described.
func (c *Console) scalingOf(q *catalog.Queue) *scaling {
	stats := c.sampler.stats(keyOfQueue(q))
	load := c.sampler.load(keyOfQueue(q))
	if load.Active == 0 {
		return nil
	}
	rejectedAt, byFIFORate := c.opts.Gateway.LastThrottled(q)
	s := &scaling{
		TopicLoad: load, WriteSpeedOff: c.opts.WriteSpeedOff,
		Rejected: time.Since(rejectedAt) < throttledSpan, ByFIFORate: byFIFORate,
	}
	if q.FIFO {
		s.FIFORate = int64(c.opts.Gateway.FIFORate())
	}
	if q.FIFO && stats.HasRates {
		s.Messages = stats.In
		s.MessageLimit = float64(load.Active * s.FIFORate)
	}
	return s
}

// ByteLimit returns the bytes per second that the active partitions accept.
func (s *scaling) ByteLimit() int64 { return s.Active * s.WriteSpeed }

// LimitedByMessages reports whether the queue is closer to its limit of messages than to that of bytes.
func (s *scaling) LimitedByMessages() bool {
	return s.MessageLimit > 0 && s.Messages*float64(s.ByteLimit()) >= float64(s.Bytes)*s.MessageLimit
}

// AtMessageRate reports whether the message rate throttles the queue. Rejections name their cause. Without
// any, the rate of the last minute decides.
func (s *scaling) AtMessageRate() bool {
	if s.Rejected {
		return s.ByFIFORate
	}
	return s.MessageLimit > 0 && s.Messages >= saturation*s.MessageLimit
}

// Uneven reports whether an active partition gets far less than the busiest one.
func (s *scaling) Uneven() bool { return !s.JustSplit && s.BusiestBytes > unevenRatio*s.IdlestBytes }

// AtMaximum reports whether no partition can split.
func (s *scaling) AtMaximum() bool { return s.Active >= s.Max }

// Throttled reports whether sends are rejected or held back. The rates also show that for other gateways and writers.
func (s *scaling) Throttled() bool {
	atWriteSpeed := !s.WriteSpeedOff && s.WriteSpeed > 0 && float64(s.BusiestBytes) >= saturation*float64(s.WriteSpeed)
	return s.Rejected || atWriteSpeed || s.AtMessageRate()
}

// describe is refresh for the loads of the queues' topics.
func (s *sampler) describe(queues []*catalog.Queue, maxAge, wait time.Duration) {
	s.start(s.describes, wait, func() {
		inBatch(s.lifetime, queues, func(q *catalog.Queue) {
			if !s.claimLoad(keyOfQueue(q), maxAge) {
				return
			}
			ctx, cancel := context.WithTimeout(s.lifetime, describeTimeout)
			defer cancel()
			load, _ := s.counter.TopicLoad(ctx, q) // The count of the queue fails too, and shows the cause.
			s.setLoad(keyOfQueue(q), load)
		})
	})
}

// claimLoad is claim for the description of a queue's topic.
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
}

// load returns the latest load of a queue's topic, or the zero value if it is not known.
func (h *history) load(key queueKey) catalog.TopicLoad {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.records[key]; r != nil {
		return r.load
	}
	return catalog.TopicLoad{}
}

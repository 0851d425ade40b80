package console

import (
	"context"
	"sync"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/partition/writes"
)

// usage records which topics this gateway had sent to at the time of a sample, to detect when sends begin.
type usage struct {
	at     time.Time
	topics map[string]bool
}

func hasSends(r writes.Report) bool { return r.Totals != writes.Totals{} }

// sampleUnwatched keeps charts going cheaply while nobody views the console, for queues that cannot be counted from
// memory. It reads no messages. Up to storedPerRound queues that this gateway is consuming are counted from their
// offsets. For the others, it records only this gateway's sends.
func (s *sampler) sampleUnwatched(ctx context.Context, queues []*catalog.Queue) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()

	var counting sync.WaitGroup
	started := 0
	for _, q := range queues {
		if started == storedPerRound || !s.counter.AllShardsOpen(q) {
			s.sampleSends(q)
			continue
		}

		started++
		counting.Go(func() { s.sampleOpen(ctx, q) })
	}
	counting.Wait()
}

func (s *sampler) sampleOpen(ctx context.Context, q *catalog.Queue) {
	d, ok := s.counter.DepthIfOpen(ctx, q)
	if !ok {
		s.sampleSends(q)
		return
	}

	s.addWrites(keyOfQueue(q), []writes.Report{s.counter.OwnWrites(q)}, false)
	s.add(keyOfQueue(q), d, nil)
}

// sampleSends adds a chart point with only this gateway's sends. If there are none, it leaves a gap,
// because other gateways may have sent messages.
func (s *sampler) sampleSends(q *catalog.Queue) {
	own := s.counter.OwnWrites(q)
	if !hasSends(own) {
		return
	}

	s.addWrites(keyOfQueue(q), []writes.Report{own}, false)
	s.addSends(keyOfQueue(q))
}

// addSends adds a point without message counts to a queue's chart.
func (h *history) addSends(key queueKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c := h.charts[key]; c != nil {
		c.add(h.record(key).growth.sampleAt(h.serverTime()))
	}
}

// beginSends adds a baseline point to a chart, so that a gateway's first sends show up as a rate. The point is
// backdated by the given duration, to a time before those sends. A chart with a recent point needs no baseline.
func (h *history) beginSends(key queueKey, process uint64, ago time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.charts[key]
	if c == nil {
		return
	}

	g := &h.record(key).growth
	first := g.sampleAt(h.serverTime().Add(-ago))
	if n := len(c.points); n > 0 && first.since(c.points[n-1]) <= storedInterval {
		return
	}

	g.totals = map[uint64]writes.Totals{process: {}}
	c.add(first)
}

// sampleAt returns a sample without message counts.
func (g *growth) sampleAt(at time.Time) sample {
	s := sample{at: at.UnixMilli(), sendsOnly: true}
	g.fill(&s)
	return s
}

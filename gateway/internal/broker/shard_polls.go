package broker

import (
	"cmp"
	"container/list"
	"math/rand/v2"
	"sync"
	"time"

	"sqsgate/internal/retry"
)

// shardSet is a set of shards, as a bit mask.
type shardSet uint32

func (s shardSet) has(shard int) bool { return s&(1<<shard) != 0 }

// shardPolls is what this gateway's receives on one sharded queue know about its shards, and the list of
// those that wait. A receive waits only while no shard is worth asking. When one becomes so, the first
// receive is woken, and every receive that ends wakes the next.
type shardPolls struct {
	mu sync.Mutex
	// watched shards were empty, and have a watch that ends when that changes.
	watched shardSet
	// stalled shards have not responded to a receive for stallTime. No other receive is sent to them.
	stalled shardSet
	shards  []shardHistory
	next    int       // where the rotation continues
	waiting list.List // of *poll, in order of arrival
	// arrivals counts the receives that have waited.
	arrivals uint64
}

type shardHistory struct {
	responded time.Time // to a receive
	passUntil time.Time // until when it is asked only if the other shards are empty
	watched   time.Time // when the last watch began
	watches   int       // since a receive last found messages
}

// beginWatch records a watch, and returns how long to delay it. A shard that reports messages but
// delivers none, such as one at its in-flight limit, must not spin.
func (h *shardHistory) beginWatch() (delay time.Duration) {
	h.watches++
	if h.watches > freeWatches {
		gaps := retry.Backoff{First: time.Millisecond, Last: maxWatchGap}
		delay = max(0, gaps.After(h.watches-freeWatches)-h.responded.Sub(h.watched))
	}
	h.watched = h.responded.Add(delay)
	return delay
}

func newShardPolls(n int) *shardPolls {
	return &shardPolls{shards: make([]shardHistory, n), next: rand.N(n)} //nolint:gosec // It only spreads the load.
}

func (s *shardPolls) all() shardSet { return 1<<len(s.shards) - 1 }

// choose returns the next shard that p should ask. If there is none, p joins the waiting list.
func (s *shardPolls) choose(p *poll) (shard int, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	open := s.all() &^ (s.stalled | p.pending | p.failed)
	candidates := open &^ s.watched
	if candidates == 0 && p.short {
		candidates = open &^ p.empty // A watch may not have reported a recent send yet.
	}
	now := time.Now()
	due := candidates
	for i := range s.shards {
		if now.Before(s.shards[i].passUntil) {
			due &^= 1 << i
		}
	}
	candidates = cmp.Or(due, candidates)
	for i := range s.shards {
		shard = (s.next + i) % len(s.shards)
		if candidates.has(shard) {
			s.next = shard + 1
			s.unlist(p)
			return shard, true
		}
	}
	s.enlist(p)
	return 0, false
}

// enlist puts p into the waiting list. Several receives can be woken together, and come back in any order, so
// each returns to the place of its first arrival. s.mu is held.
func (s *shardPolls) enlist(p *poll) {
	if p.place != nil {
		return
	}
	if p.arrival == 0 {
		s.arrivals++
		p.arrival = s.arrivals
		p.place = s.waiting.PushBack(p)
		return
	}
	for e := s.waiting.Front(); e != nil; e = e.Next() {
		if other, _ := e.Value.(*poll); other.arrival > p.arrival {
			p.place = s.waiting.InsertBefore(p, e)
			return
		}
	}
	p.place = s.waiting.PushBack(p)
}

// unlist takes p out of the waiting list. s.mu is held.
func (s *shardPolls) unlist(p *poll) {
	if p.place != nil {
		s.waiting.Remove(p.place)
		p.place = nil
	}
}

// wake wakes the first n waiting receives. s.mu is held.
func (s *shardPolls) wake(n int) {
	for ; n > 0 && s.waiting.Len() > 0; n-- {
		p, _ := s.waiting.Front().Value.(*poll) // the list holds polls only
		s.unlist(p)
		select {
		case p.woken <- struct{}{}:
		default:
		}
	}
}

// leave ends a receive. One that found messages wakes two others, so that a burst reaches all of them in
// a few round trips.
func (s *shardPolls) leave(p *poll, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unlist(p)
	switch {
	case s.watched|s.stalled == s.all():
	case found:
		s.wake(2)
	default:
		s.wake(1)
	}
}

// stall marks a shard as stalled, unless it has responded within stallTime or p has a result to read. It
// returns how long to wait before the next check, or 0.
func (s *shardPolls) stall(p *poll, shard int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(p.results) > 0 {
		return stallTime
	}
	left := max(0, stallTime-time.Since(s.shards[shard].responded))
	if left == 0 {
		s.stalled |= 1 << shard
	}
	return left
}

// responded records the end of a receive at a shard, and passes its result on under the lock, so that
// stall never sees a shard without a receive in flight. It reports whether the caller must start a watch,
// and after which delay.
func (s *shardPolls) responded(p *poll, r shardResult) (watch bool, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.results <- r // It has room for every shard.
	history := &s.shards[r.shard]
	history.responded = time.Now()
	history.passUntil = history.responded.Add(r.pass)
	switch {
	case len(r.received) > 0:
		history.watches = 0
	case r.err == nil && !s.watched.has(r.shard):
		watch = true
		delay = history.beginWatch()
		s.watched |= 1 << r.shard
	}
	if s.stalled.has(r.shard) {
		s.stalled &^= 1 << r.shard
		s.wake(s.waiting.Len()) // Every short poll may be waiting for this shard.
	}
	return watch, delay
}

// unwatch records the end of a watch. Whatever its result, the shard is worth asking again.
func (s *shardPolls) unwatch(shard int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watched &^= 1 << shard
	s.wake(1)
}

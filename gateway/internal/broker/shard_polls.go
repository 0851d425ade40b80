package broker

import (
	"cmp"
	"container/list"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"sqsgate/consumer"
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
	// broken shards have responded to their last receive with consumer.ErrBroken. They count as empty.
	broken  shardSet
	shards  []shardHistory
	next    int       // where the rotation continues
	waiting list.List // of *poll, in order of arrival
	// arrivals counts the receives that have waited.
	arrivals uint64
}

type shardHistory struct {
	inFlight int       // receives and probes
	silent   time.Time // since when none of them has ended
	// trustUntil is until when a receive needs no probe. If late is set, the next receive needs none either: the
	// last probe succeeded after its receive had moved on, and a distant shard would otherwise never be asked.
	trustUntil time.Time
	late       bool
	passUntil  time.Time // until when it is asked only if the other shards are empty
	watched    time.Time // when the last watch began
	watches    int       // since a receive last found messages
}

// stalled reports whether the shard must get no further request until one of them ends.
func (h *shardHistory) stalled(now time.Time) bool {
	return h.inFlight > 0 && now.Sub(h.silent) >= stallTime
}

// beginWatch records a watch, and returns how long to delay it. A shard that reports messages but
// delivers none, such as one at its in-flight limit, must not spin.
func (h *shardHistory) beginWatch(now time.Time) (delay time.Duration) {
	h.watches++
	if h.watches > freeWatches {
		gaps := retry.Backoff{First: time.Millisecond, Last: maxWatchGap}
		delay = max(0, gaps.After(h.watches-freeWatches)-now.Sub(h.watched))
	}
	h.watched = now.Add(delay)
	return delay
}

func newShardPolls(n int) *shardPolls {
	return &shardPolls{shards: make([]shardHistory, n), next: rand.N(n)} //nolint:gosec // It only spreads the load.
}

func (s *shardPolls) all() shardSet { return 1<<len(s.shards) - 1 }

// stalled returns the stalled shards. s.mu is held.
func (s *shardPolls) stalled(now time.Time) (set shardSet) {
	for i := range s.shards {
		if s.shards[i].stalled(now) {
			set |= 1 << i
		}
	}
	return set
}

// anyWatched reports whether some shard is known to be empty.
func (s *shardPolls) anyWatched() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.watched != 0
}

// choose returns the next shard that p should ask. If there is none, p joins the waiting list.
func (s *shardPolls) choose(p *poll) (shard int, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	open := s.all() &^ (s.stalled(now) | p.failed)
	candidates := open &^ s.watched
	switch {
	case s.broken == s.all():
		candidates = open &^ p.broken // The poll fails if that is still true.
	case candidates == 0 && p.short:
		candidates = open &^ p.empty // A watch may not have reported a recent send yet.
	}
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
	case s.watched|s.stalled(time.Now()) == s.all():
	case found:
		s.wake(2)
	default:
		s.wake(1)
	}
}

// trust reports whether a receive may be sent to a shard without a probe.
func (s *shardPolls) trust(shard int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.shards[shard]
	trusted := h.late || time.Now().Before(h.trustUntil)
	h.late = false
	return trusted
}

// begin records that a receive or a probe is sent to a shard. The caller then calls asked or probed.
func (s *shardPolls) begin(shard int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.shards[shard]
	if h.inFlight == 0 {
		h.silent = time.Now()
	}
	h.inFlight++
}

// end records the end of a receive or a probe. s.mu is held.
func (s *shardPolls) end(h *shardHistory, now time.Time, succeeded bool) {
	if h.stalled(now) {
		s.wake(s.waiting.Len()) // Every short poll may be waiting for this shard.
	}
	h.inFlight--
	h.silent = now
	if succeeded {
		h.trustUntil = now.Add(trustTime)
	}
}

// probed records the end of a probe.
func (s *shardPolls) probed(shard int, succeeded bool, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.shards[shard]
	s.end(h, time.Now(), succeeded)
	h.late = succeeded && took >= stallTime
}

// asked records the end of a receive at a shard, which other receives may then pass over for the given time.
// It reports whether the caller must start a watch, and after which delay.
func (s *shardPolls) asked(shard int, o *outcome, pass time.Duration) (watch bool, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	h := &s.shards[shard]
	s.end(h, now, o.err == nil)
	h.passUntil = now.Add(pass)
	s.broken &^= 1 << shard
	if errors.Is(o.err, consumer.ErrBroken) {
		s.broken |= 1 << shard
	}
	empty := o.err == nil || s.broken.has(shard)
	switch {
	case len(o.received) > 0:
		h.watches = 0
	case empty && !s.watched.has(shard):
		s.watched |= 1 << shard
		return true, h.beginWatch(now)
	}
	return false, 0
}

// unwatch records the end of a watch. Whatever its result, the shard is worth asking again.
func (s *shardPolls) unwatch(shard int, succeeded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if succeeded {
		s.shards[shard].trustUntil = time.Now().Add(trustTime)
	}
	s.watched &^= 1 << shard
	s.wake(1)
}

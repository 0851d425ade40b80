package broker

import (
	"cmp"
	"container/list"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/retry"
)

// shardSet is a set of shards, as a bit mask.
type shardSet uint32

func (s shardSet) has(shard int) bool { return s&(1<<shard) != 0 }

// shardPolls is the state that this gateway's receives on one sharded queue share: what is known about each shard,
// and the list of waiting receives. A receive waits only while every shard is empty or unresponsive. When that
// changes, the first waiting receive is woken, and every receive that ends wakes the next.
type shardPolls struct {
	arrivals atomic.Uint64 // counts the receives

	mu sync.Mutex
	// watched holds the shards that were found empty. Each has a request in flight (opWatch) that returns when it gets messages.
	watched shardSet
	// broken holds the shards whose last receive failed with consumer.ErrBroken. They are treated as empty.
	broken  shardSet
	shards  []shardHistory
	next    int       // the next shard in round-robin order
	waiting list.List // of *poll, in order of arrival
}

type shardHistory struct {
	probes   int           // number of liveness probes in flight
	silent   time.Time     // when the shard began to leave liveness probes unanswered
	receives list.List     // start times (time.Time) of the receives in flight, oldest first
	usual    time.Duration // the moving average of how long a receive takes to return messages
	// Until trustUntil, receives go to the shard without a liveness probe first. The flag late is set when a probe succeeds
	// after its sender has given up. It lets one receive skip the probe, so that a shard with high latency is still served.
	trustUntil time.Time
	late       bool
	passUntil  time.Time // until then, the shard is asked only if the others are empty
	watched    time.Time // when the last opWatch request began
	watches    int       // opWatch requests since a receive last found messages
}

func (h *shardHistory) inFlight() int { return h.probes + h.receives.Len() }

// patience returns how long a receive may take before it is overdue.
func (h *shardHistory) patience() time.Duration { return stallTime + 2*h.usual }

// trust returns how long liveness probes are skipped after the shard has responded. The time grows with the shard's
// latency, as do the gaps between a busy client's receives. With a fixed time, a gateway under load would probe before
// every receive.
func (h *shardHistory) trust() time.Duration { return min(max(trustTime, h.usual), stallTime) }

// stalled reports whether a liveness probe or receive at the shard is overdue, in which case receives avoid the shard.
// Other successful requests do not clear this state, because a gateway that cannot write to YDB still responds to
// probes and empty receives.
func (h *shardHistory) stalled(now time.Time) bool {
	if h.probes > 0 && now.Sub(h.silent) >= stallTime {
		return true
	}
	oldest := h.receives.Front()
	if oldest == nil {
		return false
	}
	began, _ := oldest.Value.(time.Time) // the list holds times only
	return now.Sub(began) >= h.patience()
}

// endReceive records the end of a receive, and updates the shard's average latency. Empty receives are left out,
// because they do not wait for a write to YDB. Each sample is capped, so that one slow failover does not hide the next
// stall.
func (h *shardHistory) endReceive(receive *list.Element, now time.Time, found bool) {
	began, _ := h.receives.Remove(receive).(time.Time)
	if found {
		took := min(now.Sub(began), h.patience())
		h.usual += (took - h.usual) / 4
	}
}

// beginWatch returns how long to back off before waiting for the shard's next message. The backoff prevents a busy loop
// if a shard keeps reporting messages but delivers none, for example at its in-flight limit.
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

// stalled returns the shards with an overdue probe or receive. s.mu is held.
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

// choose returns the shard that a poll should receive from next. If there is none, it queues the poll to be woken later.
func (s *shardPolls) choose(p *poll) (shard int, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	open := s.all() &^ (s.stalled(now) | p.failed)
	candidates := open &^ s.watched
	switch {
	case s.broken == s.all():
		candidates = open &^ p.broken // Ask the broken shards again. The poll fails if all are still broken.
	case candidates == 0 && p.short:
		candidates = open &^ p.empty // A shard that is believed to be empty may have just got a message.
	}
	due := candidates
	for i := range s.shards {
		if now.Before(s.shards[i].passUntil) {
			due &^= 1 << i
		}
	}
	if candidates == 0 {
		s.enlist(p)
		return 0, false
	}
	shard = s.leastBusy(cmp.Or(due, candidates))
	s.next = shard + 1
	s.unlist(p)
	return shard, true
}

// unwatchedOrEnlist returns the responsive shards that may have messages. If there are none, it queues the poll to be
// woken later.
func (s *shardPolls) unwatchedOrEnlist(p *poll) shardSet {
	s.mu.Lock()
	defer s.mu.Unlock()

	unwatched := s.all() &^ (s.stalled(time.Now()) | s.watched)
	if unwatched == 0 {
		s.enlist(p)
	}
	return unwatched
}

// leastBusy returns the candidate shard with the fewest requests in flight, breaking ties round-robin. This limits how
// many receives get stuck at a shard that has just stopped responding. s.mu is held.
func (s *shardPolls) leastBusy(candidates shardSet) (best int) {
	fewest := math.MaxInt
	for i := range s.shards {
		shard := (s.next + i) % len(s.shards)
		inFlight := s.shards[shard].inFlight()
		if candidates.has(shard) && inFlight < fewest {
			best = shard
			fewest = inFlight
		}
	}
	return best
}

// enlist adds a poll to the waiting list at the position of its arrival. It searches from both ends, because a new poll
// belongs near the back, and a woken one near the front. s.mu is held.
func (s *shardPolls) enlist(p *poll) {
	if p.place != nil {
		return
	}

	front := s.waiting.Front()
	back := s.waiting.Back()
	for front != nil {
		if other, _ := front.Value.(*poll); other.arrival > p.arrival {
			p.place = s.waiting.InsertBefore(p, front)
			return
		}
		if other, _ := back.Value.(*poll); other.arrival < p.arrival {
			p.place = s.waiting.InsertAfter(p, back)
			return
		}
		front = front.Next()
		back = back.Prev()
	}

	p.place = s.waiting.PushBack(p)
}

// unlist requires s.mu.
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

// leave ends a receive. A receive that found messages wakes two waiting receives, so that a burst of messages
// reaches all waiting receives in a few round trips.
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

// trust reports whether a shard has responded recently enough to skip the liveness probe before a receive.
func (s *shardPolls) trust(shard int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.shards[shard]
	trusted := h.late || time.Now().Before(h.trustUntil)
	h.late = false
	return trusted
}

// beginProbe records the start of a liveness probe. The caller reports its end with shardPolls.probed.
func (s *shardPolls) beginProbe(shard int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := &s.shards[shard]
	if h.probes == 0 {
		h.silent = time.Now()
	}
	h.probes++
}

// beginReceive records that a receive is sent to a shard. The caller passes the result to shardPolls.asked.
func (s *shardPolls) beginReceive(shard int) *list.Element {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.shards[shard].receives.PushBack(time.Now())
}

// ended records that a receive or a probe is no longer in flight. s.mu is held.
func (s *shardPolls) ended(h *shardHistory, now time.Time, succeeded, wasStalled bool) {
	h.silent = now
	if succeeded {
		h.trustUntil = now.Add(h.trust())
	}
	if wasStalled && !h.stalled(now) {
		s.wake(s.waiting.Len()) // Every short poll may be waiting for this shard.
	}
}

func (s *shardPolls) probed(shard int, succeeded bool, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	h := &s.shards[shard]
	wasStalled := h.stalled(now)
	h.probes--
	s.ended(h, now, succeeded, wasStalled)
	h.late = succeeded && took >= stallTime
}

// asked records the end of a receive at a shard, and makes later receives prefer other shards for the given duration.
// If it returns watch=true, the shard is empty, and the caller must start Broker.watch with the returned delay.
func (s *shardPolls) asked(shard int, receive *list.Element, o *outcome, pass time.Duration) (watch bool, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	h := &s.shards[shard]
	wasStalled := h.stalled(now)
	h.endReceive(receive, now, len(o.received) > 0)
	s.ended(h, now, o.err == nil, wasStalled)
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

// unwatch records that the wait for an empty shard's next message has ended. Whatever the result, receives try the shard again.
func (s *shardPolls) unwatch(shard int, succeeded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if succeeded {
		s.shards[shard].trustUntil = time.Now().Add(s.shards[shard].trust())
	}
	s.watched &^= 1 << shard
	s.wake(1)
}

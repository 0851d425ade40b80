package dedup

import (
	"sync"

	"sqsgate/consumer/lease"
	"sqsgate/internal/clock"
)

// minAddedIDs is how many entries Window.Add accepts even if the Budget is smaller.
const minAddedIDs = 1 << 22

// stripe holds some of a window's keys, so that the partitions of a queue do not share one lock. Times are in ms.
type stripe struct {
	window  *Window
	counter *idCounter // counts this stripe's IDs for the Budget

	mu       sync.Mutex
	index    index
	inFlight map[journaledKey]sendInFlight
}

// journaledKey is the part of a key that journals store. Reservations are indexed by this prefix, so that a key that was
// restored from a journal matches them too.
type journaledKey [lease.IDBytes]byte

func journaled(key Key) journaledKey { return journaledKey(key[:]) }

// sendInFlight is the reservation of a key.
type sendInFlight struct {
	done chan struct{} // closed when the reservation ends
	// added is the first entry that Window.Add got for the key during the reservation, or zero. It is kept out of the
	// index, because it usually belongs to this same send, which would then be indexed twice.
	added Entry
}

func newStripe(w *Window, t *idCounter) *stripe {
	return &stripe{window: w, counter: t, index: newIndex(), inFlight: make(map[journaledKey]sendInFlight)}
}

// reserve looks a key up, and reserves it if it has no entry. If it is reserved already, reserve returns a channel that
// is closed when that reservation ends.
func (s *stripe) reserve(key Key, now int64) (r Reservation, other <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	first, known, other := s.findLocked(key, now)
	if !known && other == nil {
		s.inFlight[journaled(key)] = sendInFlight{done: make(chan struct{})}
	}
	return Reservation{Key: key, Duplicate: known, First: first}, other
}

// find is like reserve, but reserves nothing.
func (s *stripe) find(key Key, now int64) (first Position, known bool, other <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.findLocked(key, now)
}

func (s *stripe) findLocked(key Key, now int64) (first Position, known bool, other <-chan struct{}) {
	s.index.forgetFuture(now)
	if first, known := s.lookup(key, now); known {
		return first, true, nil
	}
	return Position{}, false, s.inFlight[journaled(key)].done
}

func (s *stripe) complete(e Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endReservation(e.Key)
	s.record(e, e.Time)
}

func (s *stripe) cancel(key Key, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if added := s.endReservation(key); added.Key != (Key{}) {
		s.record(added, now)
	}
}

// endReservation wakes the sends that wait for a key, and returns what was added for it meanwhile. s.mu is held.
func (s *stripe) endReservation(key Key) (added Entry) {
	send, reserved := s.inFlight[journaled(key)]
	if reserved {
		close(send.done)
		delete(s.inFlight, journaled(key))
	}
	return send.added
}

func (s *stripe) add(e Entry, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.lookup(e.Key, max(now, e.Time)); known || s.window.Purged(e.Position) {
		return
	}
	if send, reserved := s.inFlight[journaled(e.Key)]; reserved {
		if send.added.Key == (Key{}) {
			send.added = e
			s.inFlight[journaled(e.Key)] = send
		}
		return
	}
	held := s.counter.held(clock.SteadyMillis()) * int64(len(s.window.stripes))
	if held >= max(s.window.opts.Budget.capacity.Load(), minAddedIDs) {
		s.window.opts.Dropped.Add(1)
		return
	}
	s.record(e, now)
}

// lookup returns the position of the stored message that has this key, if the key is still in effect. s.mu is held.
func (s *stripe) lookup(key Key, now int64) (first Position, known bool) {
	first.Partition, first.Offset, known = s.index.lookup(key, now)
	return first, known && !s.window.Purged(first)
}

// record adds an entry to the index and counts it towards the Budget. s.mu is held.
func (s *stripe) record(e Entry, now int64) {
	s.index.add(e, now)
	s.window.account.list()

	steady := clock.SteadyMillis()
	s.counter.count(steady-(now-e.Time), steady)
}

func (s *stripe) expire(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index.forgetFuture(now)
	s.index.expire(now)
}

func (s *stripe) size() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index.size()
}

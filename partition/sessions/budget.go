package sessions

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// busy is the value of Slot.idleSince for a session with work. Such a session is asked to end last.
const busy = math.MaxInt64

// Budget grants slots in order of arrival. The zero value is ready for use. It is safe for concurrent use.
type Budget struct {
	// Room returns how many more streams the connection allows, counting up to most. If it is nil, the budget's own
	// limit stays at InitialLimit.
	Room func(ctx context.Context, most int) int

	clock atomic.Int64 // counts the calls of Slot.SetIdle

	mu      sync.Mutex
	held    []*Slot // the oldest first
	waiting []*Slot
	growth  growth
}

// Slot is the permission to keep one session open. SetBusy, SetIdle and Wanted accept a nil Slot, which is never wanted.
type Slot struct {
	budget    *Budget
	limit     int
	wake      func()
	granted   chan struct{}
	idleSince atomic.Int64 // a value of Budget.clock, or busy
	wanted    atomic.Bool
}

// Acquire waits until fewer than limit slots are held, or until ctx ends. The limit 0 means the budget's own, which grows
// if the connection has room. The budget calls wake when the slot becomes wanted. The slot begins as busy.
func (b *Budget) Acquire(ctx context.Context, limit int, wake func()) (*Slot, error) {
	s := &Slot{budget: b, limit: limit, wake: wake, granted: make(chan struct{})}
	s.SetBusy()

	b.mu.Lock()
	b.waiting = append(b.waiting, s)
	b.grant()
	b.mu.Unlock()
	if limit == 0 {
		b.grow(ctx)
	}

	select {
	case <-s.granted:
		return s, nil
	case <-ctx.Done():
		s.Release()
		return nil, ctx.Err()
	}
}

// grant gives the free slots to the sessions that wait, and asks holders to make room for the others. mu is held.
func (b *Budget) grant() {
	var stillWaiting []*Slot
	needed := 0
	for _, s := range b.waiting {
		limit := cmp.Or(s.limit, b.growth.limit())
		if len(b.held) < limit {
			b.held = append(b.held, s)
			close(s.granted)
			continue
		}
		stillWaiting = append(stillWaiting, s)
		needed = max(needed+1, len(b.held)-limit+1)
	}
	b.waiting = stillWaiting

	for _, s := range b.held {
		if s.Wanted() {
			needed--
		}
	}
	for range needed {
		s := b.longestIdle()
		if s == nil {
			return
		}
		s.wanted.Store(true)
		s.wake()
	}
}

// longestIdle returns the next slot to ask for, or nil if all are wanted. Among busy slots, that is the oldest. mu is held.
func (b *Budget) longestIdle() (found *Slot) {
	for _, s := range b.held {
		if !s.Wanted() && (found == nil || s.idleSince.Load() < found.idleSince.Load()) {
			found = s
		}
	}
	return found
}

// Release gives the slot back.
func (s *Slot) Release() {
	b := s.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	itself := func(other *Slot) bool { return other == s }
	b.held = slices.DeleteFunc(b.held, itself)
	b.waiting = slices.DeleteFunc(b.waiting, itself)
	b.grant()
}

// Wanted reports whether the session should end, because another one waits.
func (s *Slot) Wanted() bool { return s != nil && s.wanted.Load() }

// SetBusy records that the session has work.
func (s *Slot) SetBusy() {
	if s != nil {
		s.idleSince.Store(busy)
	}
}

// SetIdle records that the session has finished its work.
func (s *Slot) SetIdle() {
	if s != nil {
		s.idleSince.Store(s.budget.clock.Add(1))
	}
}

package topicclient

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// inbox is the state that a Reader's read session shares with the application: the partitions, and their unfinished
// messages. inbox_claims.go has the application's side, and session.go the server's.
type inbox struct {
	limit         int64 // ReaderOptions.BufferBytes
	share, window int64 // see flow.go
	wakeSession   signal

	mu       sync.Mutex
	assigned []*assignment
	// busy has the partitions with claimed messages. It outlasts an assignment, so that a partition that is lost and
	// assigned again never has two handlers.
	busy  map[int64]bool
	turns int64 // claims so far
	// looping means that Consume or Batches is running, and loopEnded is when one last returned.
	looping   bool
	loopEnded time.Time
	idle      bool          // the application could handle a batch, but none is due
	sessions  int64         // that the server has accepted
	err       error         // why the Reader has ended
	changed   chan struct{} // closed by notify; nil if nobody waits
}

// signal wakes one goroutine.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func newInbox(limit int64) *inbox {
	window := max(1, min(limit/4, maxShare)/2)
	return &inbox{limit: limit, share: 2 * window, window: window, wakeSession: make(signal, 1), busy: map[int64]bool{}}
}

// update makes a change under the mutex, and wakes the goroutines that may care.
func (in *inbox) update(change func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	change()
	in.notify()
}

// notify wakes the goroutines for which something may have changed. The mutex is held.
func (in *inbox) notify() {
	if in.changed != nil {
		close(in.changed)
		in.changed = nil
	}
	in.wakeSession.send()
}

// nextChange returns a channel that the next call of notify closes. The mutex is held.
func (in *inbox) nextChange() <-chan struct{} {
	if in.changed == nil {
		in.changed = make(chan struct{})
	}
	return in.changed
}

// awaitNone waits until no assignment matches.
func (in *inbox) awaitNone(ctx context.Context, matches func(*assignment) bool) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	for in.has(matches) {
		if err := ctx.Err(); err != nil {
			return err
		}
		changed := in.nextChange()
		in.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		in.mu.Lock()
	}
	return nil
}

// has reports whether an assignment matches. The mutex is held.
func (in *inbox) has(matches func(*assignment) bool) bool {
	return slices.ContainsFunc(in.assigned, matches)
}

// drop forgets an assignment and its messages. The mutex is held.
func (in *inbox) drop(a *assignment) {
	a.cancel()
	a.truncate(0)
	in.assigned = slices.DeleteFunc(in.assigned, func(other *assignment) bool { return other == a })
}

// end makes every later claim fail. Only the first cause counts.
func (in *inbox) end(cause error) {
	in.update(func() { in.err = cmp.Or(in.err, cause) })
}

// beginLoop notes that Consume or Batches is running, until end is called.
func (in *inbox) beginLoop() (end func()) {
	in.update(func() { in.looping = true })
	return func() {
		in.update(func() {
			in.looping = false
			in.loopEnded = time.Now()
		})
	}
}

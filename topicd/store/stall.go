package store

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// stallAfter is how long one step of a commit may take before the disk counts as hung. Requests begin to time out then.
const stallAfter = 5 * time.Second

var errDiskHung = errors.New("the disk does not respond")

// stallWatch reports a hung disk. It times the steps of a commit instead of the file operations, so it also
// notices when pebble holds writes back for a flush that hangs, or for a log that cannot be created.
// An idle store has no timer running.
type stallWatch struct {
	log *slog.Logger

	mu       sync.Mutex
	began    [stepKinds]time.Time // zero while no step of the kind is in progress
	timer    *time.Timer          // nil while no review is scheduled
	reported time.Time            // the start of the stall that has been logged, or zero
}

// stepKind is a step of a commit. Each kind runs on one goroutine at a time.
type stepKind int

const (
	applying stepKind = iota // the committer builds a batch and passes it on
	syncing                  // the finisher waits for a batch
	stepKinds
)

// begin notes the start of a step.
func (w *stallWatch) begin(kind stepKind) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.began[kind] = time.Now()
	if w.timer == nil && w.reported.IsZero() {
		w.timer = time.AfterFunc(stallAfter, w.review)
	}
}

// end notes the end of a step, and of the stall that it may have caused.
func (w *stallWatch) end(kind stepKind) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.began[kind] = time.Time{}
	if w.reported.IsZero() || w.longest() >= stallAfter {
		return
	}

	w.log.Info("disk is responding again", slog.Duration("after", time.Since(w.reported).Round(time.Second)))
	w.reported = time.Time{}
	w.timer = time.AfterFunc(0, w.review) // The other step may still be in progress.
}

// review logs a stall, or schedules itself for when the steps in progress would become one.
func (w *stallWatch) review() {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.timer = nil
	switch waited := w.longest(); {
	case waited >= stallAfter:
		w.log.Error("disk does not respond; writes are blocked", slog.Duration("waited", waited.Round(time.Second)))
		w.reported = time.Now().Add(-waited)
	case w.began != [stepKinds]time.Time{}:
		w.timer = time.AfterFunc(stallAfter-waited, w.review)
	}
}

// err returns an error while a step is overdue.
func (w *stallWatch) err() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	if waited := w.longest(); waited >= stallAfter {
		return fmt.Errorf("%w: a write has been waiting for %v", errDiskHung, waited.Round(time.Second))
	}
	return nil
}

// longest returns the age of the oldest step in progress, or 0. w.mu is held.
func (w *stallWatch) longest() (waited time.Duration) {
	for _, began := range w.began {
		if !began.IsZero() {
			waited = max(waited, time.Since(began))
		}
	}
	return waited
}

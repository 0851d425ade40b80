package worker

import (
	"context"
	"crypto/rand"
	"time"
)

const (
	// An outage begins when outageCalls calls in a row have returned Wait, even for one message, and outageTime has passed
	// since the first. Shared calls do not count, because one bad message is enough to fail them. The time lets the Worker
	// pass a series of bad messages at full speed. Any other outcome ends the outage.
	outageCalls = 10
	outageTime  = 2 * time.Second
	// probeInterval is the time between two calls in an outage.
	probeInterval = time.Second
)

// mode determines what a Worker receives and retries.
type mode string

const (
	// working is the mode outside an outage: the Worker receives and retries as much as its handlers can take.
	working mode = "working"
	// probingQueue is an outage in which the messages wait in the queue. The Worker receives one in each probeInterval.
	probingQueue mode = "probing_queue"
	// probingHeld is an outage in which jobs hold messages, because the server has rejected their pauses. One job retries one
	// message in each probeInterval. The Worker receives as usual, until all handlers are occupied.
	probingHeld mode = "probing_held"
)

// health is what the recent calls of the handler show. Worker.mu guards it.
type health struct {
	failures     int       // calls of their own that have got Wait since the last other outcome
	failingSince time.Time // when the first of those returned

	outage  chan struct{}     // closed when the present outage ends; nil if there is none
	holders map[*job]struct{} // the jobs that hold messages
}

func (h *health) mode() mode {
	switch {
	case h.outage == nil:
		return working
	case len(h.holders) > 0:
		return probingHeld
	}
	return probingQueue
}

// noteFailure records that a message has got Wait in a call of its own.
func (h *health) noteFailure() {
	if h.failures == 0 {
		h.failingSince = time.Now()
	}
	h.failures++
	if h.outage == nil && h.failures >= outageCalls && time.Since(h.failingSince) >= outageTime {
		h.outage = make(chan struct{})
	}
}

// noteProgress records an outcome other than Wait.
func (h *health) noteProgress() {
	h.failures = 0
	if h.outage != nil {
		close(h.outage)
		h.outage = nil
	}
}

func (w *Worker) mode() mode {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.health.mode()
}

// outageEnd returns a channel that is closed when the present outage ends, or nil if there is none.
func (w *Worker) outageEnd() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.health.outage
}

// noteCall records a call of the handler of j with batch, of which the messages in waiting must wait.
func (w *Worker) noteCall(ctx context.Context, j *job, batch, waiting []*delivery) {
	w.mu.Lock()
	defer w.mu.Unlock()

	failedAlone := len(waiting) > 0 && !w.isShared(batch)
	switch {
	case len(waiting) < len(batch):
		if w.health.mode() == probingQueue {
			w.changedLocked() // The receivers continue.
		}
		w.health.noteProgress()
	case failedAlone:
		w.health.noteFailure()
	}

	if batch[0].paused {
		w.noteRetryLocked(len(waiting) > 0)
	}
	if batch[0].outcome.deletes() {
		w.failing.succeeded = j.started
	}
	if failedAlone {
		waiting[0].failures++
		w.nameIfFailingLocked(ctx, waiting[0])
	}
	if len(waiting) > 0 {
		w.logWaitLocked(ctx, waiting)
	}
}

// awaitTurn waits until a job may retry the messages that it holds, and reports whether that call is the probe of an outage.
// It fails if ctx ends.
func (w *Worker) awaitTurn(ctx context.Context, pauses *backoff) (probe, ok bool) {
	if w.outageEnd() == nil && pauses.wait(ctx) != nil {
		return false, false
	}
	ended := w.outageEnd()
	if ended == nil {
		return false, true
	}

	*pauses = backoff{}
	select {
	case <-w.turns:
		return true, true
	case <-ended:
		return false, true
	case <-ctx.Done():
		return false, false
	}
}

// probe prompts the calls of an outage, until ctx ends. calls is the context for handling and settling messages.
// Its receives are short polls, so that the long polls of healthy Workers come first. An error stops the Worker.
func (w *Worker) probe(ctx, calls context.Context) error {
	r := request{limit: 1, wait: extraWait, grace: extraGrace, attempt: rand.Text(), rank: 1}
	for sleep(ctx, probeInterval) == nil {
		select {
		case w.turns <- struct{}{}:
		default:
		}
		if !w.reserveProbe() {
			continue
		}

		_, err := w.fetch(ctx, calls, r)
		if queueGone(err) {
			return err
		}
		if err == nil {
			r.attempt = rand.Text()
		}
		w.flush(calls)
	}
	return nil
}

// reserveProbe reserves capacity for one message, if the Worker should probe the queue now.
func (w *Worker) reserveProbe() bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.health.mode() != probingQueue || w.reserved > 0 || w.roomLocked() <= 0 {
		return false
	}
	w.reserved++
	return true
}

package worker

import (
	"context"
	"crypto/rand"
	"time"
)

const (
	// An outage begins when outageCalls calls in a row have returned Wait, even for one message, and outageTime has
	// passed since the first. Shared calls do not count, because one bad message is enough to fail them. The time lets
	// the Worker pass a series of bad messages at full speed. Any other outcome ends the outage.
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
	// probingHeld is an outage in which the Worker keeps the messages, because the server rejects pauses. It retries
	// one in each probeInterval, and receives as usual, until the kept messages occupy all handlers.
	probingHeld mode = "probing_held"
)

// health is what the recent calls of the handler and the server show. Worker.mu guards it.
type health struct {
	failures     int       // calls of their own that have got Wait since the last other outcome
	failingSince time.Time // when the first of those returned

	inOutage      bool
	rejectsPauses bool // the server has rejected the last pause that it answered
}

func (h *health) mode() mode {
	switch {
	case !h.inOutage:
		return working
	case h.rejectsPauses:
		return probingHeld
	}
	return probingQueue
}

// keepsFailing reports whether no call has had another outcome than Wait for outageTime.
func (h *health) keepsFailing() bool {
	return h.failures > 0 && time.Since(h.failingSince) >= outageTime
}

// noteFailure records that a message has got Wait in a call of its own.
func (h *health) noteFailure() {
	if h.failures == 0 {
		h.failingSince = time.Now()
	}
	h.failures++
	h.inOutage = h.failures >= outageCalls && h.keepsFailing()
}

// noteProgress records an outcome other than Wait.
func (h *health) noteProgress() {
	h.failures = 0
	h.inOutage = false
}

func (w *Worker) mode() mode {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.health.mode()
}

// noteCall records the outcomes of a call of the handler of j with batch.
func (w *Worker) noteCall(ctx context.Context, j *job, batch []*delivery) {
	waiting := waitingIn(batch)
	isShared := w.isShared(batch)
	failedAlone := len(waiting) > 0 && !isShared

	w.mu.Lock()
	defer w.mu.Unlock()

	for _, d := range waiting {
		d.failures++
		if isShared {
			d.partSize = partSize(len(waiting))
		}
	}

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
		w.nameIfFailingLocked(ctx, waiting[0])
	}
	if len(waiting) > 0 {
		w.logWaitLocked(ctx, waiting)
	}
}

// probe prompts the calls of an outage, until ctx ends. calls is the context for handling and settling messages.
// Its receives are short polls, so that the long polls of healthy Workers come first. An error stops the Worker.
func (w *Worker) probe(ctx, calls context.Context) error {
	r := request{limit: 1, wait: extraWait, grace: extraGrace, attempt: rand.Text(), rank: 1}
	for sleep(ctx, probeInterval) == nil {
		switch w.mode() {
		case working:
		case probingHeld:
			w.probeKept(calls)
		case probingQueue:
			w.returnKept(calls)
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

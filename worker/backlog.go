package worker

import (
	"context"
	"crypto/rand"
	"sync"
	"time"
)

// One receiver fetches at most one batch per round trip. So while the queue has a backlog, the Worker makes extra
// receives. Each response that shows a backlog allows one more at a time, which doubles their number per round trip.
// Any other response allows none, so an idle Worker is left with the long polls of its permanent receivers.

const (
	maxExtraReceives = 100
	// extraWait is the polling time of an extra receive. The SDK omits 0, which would select the queue's default.
	extraWait = time.Second
	// extraGrace is the age up to which an extra receive is not cancelled at shutdown. It normally ends by itself
	// after extraWait, so that no message is lost on its way.
	extraGrace = 5 * time.Second
	// promptResponse is the longest time in which a full response shows a backlog. A slower receive has waited for
	// its messages, or the server is overloaded. Under steady traffic, receives then wait for up to twice as
	// long, which must stay below receiveGrace.
	promptResponse = 400 * time.Millisecond
	// attemptLifetime is how long SQS remembers a ReceiveRequestAttemptId.
	attemptLifetime = 5 * time.Minute
)

// extras counts the extra receives. Worker.mu guards it.
type extras struct{ running, allowed int }

// noteResponse adjusts the prefetch and the number of extra receives to the number of messages that r has got.
func (w *Worker) noteResponse(r request, got int, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if got == 0 && !r.extra {
		w.jobTime = 0 // After a pause, the next jobs may be of another kind.
	}
	if got < r.limit || took > promptResponse {
		w.extras.allowed = 0
		return
	}
	w.extras.allowed = min(w.extras.allowed+1, maxExtraReceives)
}

// followBacklog makes extra receives until ctx ends, and then waits for them.
func (w *Worker) followBacklog(ctx, calls context.Context) error {
	var receives sync.WaitGroup
	defer receives.Wait()
	for {
		n, ok := w.reserve(ctx, w.claimExtraLocked)
		if !ok {
			return nil
		}
		receives.Go(func() { w.receiveExtra(ctx, calls, n) })
	}
}

// claimExtraLocked returns the size of another extra receive and counts it as running, or returns 0.
// It waits for room for a whole batch, because many small receives would cost more calls.
func (w *Worker) claimExtraLocked() int {
	free, batch := w.capacityLocked()
	if batch == 0 || free < batch || w.extras.running >= w.extras.allowed {
		return 0
	}
	w.extras.running++
	return batch
}

// receiveExtra makes one receive, for which n heads are reserved. It retries a failure only while that can recover
// the messages of a lost response. If the queue is gone, a permanent receiver stops the Worker.
func (w *Worker) receiveExtra(ctx, calls context.Context, n int) {
	defer w.extraEnded()

	var recoverable time.Duration
	if q := w.state.Load(); q.usesAttemptIDs() {
		recoverable = min(q.visibility, attemptLifetime)
	}
	retrying, cancel := context.WithTimeout(ctx, recoverable)
	defer cancel()

	var pause backoff
	r := request{limit: n, wait: extraWait, grace: extraGrace, attempt: rand.Text(), extra: true}
	for reserved := true; reserved; {
		if _, err := w.fetch(ctx, calls, r); err == nil {
			return
		}
		_ = pause.wait(retrying) // reserve sees that the context has ended
		r.limit, reserved = w.reserve(retrying, w.receiveSizeLocked)
	}
}

func (w *Worker) extraEnded() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.extras.running--
	w.changedLocked()
}

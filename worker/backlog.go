package worker

import (
	"context"
	"crypto/rand"
	"sync"
	"time"
)

// One receiver fetches at most ten messages per round trip. So while the queue has a backlog, the Worker makes extra
// receives, as many at once as its throttle allows. They are short polls, because a waiting one would hold a
// connection that a delete may need.

const (
	// extraWait is the polling time in the input of an extra receive, which shortPoll replaces.
	extraWait = time.Second
	// extraGrace is the age up to which an extra receive is not cancelled at shutdown.
	extraGrace = 5 * time.Second
	// attemptLifetime is how long SQS remembers a ReceiveRequestAttemptId.
	attemptLifetime = 5 * time.Minute
)

// followBacklog makes extra receives until ctx ends, and then waits for them.
func (w *Worker) followBacklog(ctx, calls context.Context) error {
	var receives sync.WaitGroup
	defer receives.Wait()
	for {
		var rank int
		n, ok := w.reserve(ctx, func() (size int) {
			size = w.claimExtraLocked()
			rank = w.extraReceives
			return size
		})
		if !ok {
			return nil
		}
		receives.Go(func() { w.receiveExtra(ctx, calls, n, rank) })
	}
}

// claimExtraLocked returns the size of another extra receive and counts it as running, or returns 0.
// It waits for room for a whole batch, because many small receives would cost more calls.
func (w *Worker) claimExtraLocked() int {
	if w.state.Load().maxReceives > 0 && w.opts.StopTimeout < receiveGrace {
		return 0 // At shutdown, the messages would arrive too late for a handler, and each would lose an attempt.
	}

	free, batch := w.capacityLocked()
	free = min(free, w.shape.maxRequested-w.reserved)
	if batch == 0 || free < batch || w.extraReceives >= w.throttle.limit() {
		return 0
	}
	w.extraReceives++
	return batch
}

// receiveExtra makes one receive, for which n messages are reserved. It retries a failure only while that can recover
// the messages of a lost response. If the queue is gone, a permanent receiver stops the Worker.
func (w *Worker) receiveExtra(ctx, calls context.Context, n, rank int) {
	defer w.extraEnded(calls)

	r := request{limit: n, wait: extraWait, grace: extraGrace, attempt: rand.Text(), rank: rank}
	_, err := w.fetch(ctx, calls, r)
	q := w.state.Load()
	if err == nil || !q.usesAttemptIDs() {
		return
	}

	retrying, cancel := context.WithTimeout(ctx, min(q.visibility, attemptLifetime))
	defer cancel()

	var pause backoff
	for err != nil {
		_ = pause.wait(retrying) // reserve sees that the context has ended
		var ok bool
		if r.limit, ok = w.reserve(retrying, w.receiveSizeLocked); !ok {
			return
		}
		_, err = w.fetch(ctx, calls, r)
	}
}

func (w *Worker) extraEnded(ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.extraReceives--
	w.startLocked(ctx) // A FIFO batch may have waited for this receive.
	w.changedLocked()
}

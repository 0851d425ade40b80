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
//
// Extra receives are short polls, because a waiting one would hold a connection that a delete may need. An empty one
// shows that the queue has too few messages or FIFO groups for so many, and a failed one that the server may have too
// few connections. Both set a ceiling for a while.

const (
	maxExtraReceives = 100
	// extraWait is the polling time in the input of an extra receive, which shortPoll replaces.
	extraWait = time.Second
	// extraGrace is the age up to which an extra receive is not cancelled at shutdown.
	extraGrace = 5 * time.Second
	// backlogPatience is the least time that shutdown gives to the receives of a backlog, whose messages are on their
	// way. The rest of settleTimeout is left for returning those.
	backlogPatience = 2 * time.Second
	// emptyCeilingTime and failedCeilingTime are how long the ceilings last. It costs little to hit the first again.
	emptyCeilingTime  = time.Second
	failedCeilingTime = 30 * time.Second
	// promptResponse is the longest time in which a full response shows a backlog. A slower receive has waited for
	// its messages, or the server is overloaded. Under steady traffic, receives then wait for up to twice as
	// long, which must stay below receiveGrace.
	promptResponse = 400 * time.Millisecond
	// attemptLifetime is how long SQS remembers a ReceiveRequestAttemptId.
	attemptLifetime = 5 * time.Minute
)

// extras counts the extra receives. Worker.mu guards it.
type extras struct {
	running, allowed int
	empty, failed    ceiling
	groups           map[string]struct{} // of a FIFO queue, in the responses that have raised allowed
}

// grow allows one more receive for a full response. In a FIFO queue, that takes a new group, because only one receive
// at a time can get the messages of a group.
func (e *extras) grow(list []*delivery) {
	if e.allowed == maxExtraReceives {
		return
	}
	if !list[0].queue.fifo {
		e.allowed++
		return
	}

	known := len(e.groups)
	for _, d := range list {
		e.groups[d.message.GroupID] = struct{}{}
	}
	if len(e.groups) > known {
		e.allowed++
	}
}

func (e *extras) limit() int { return min(e.allowed, e.empty.value(), e.failed.value()) }

// ceiling is a temporary limit of the extra receives.
type ceiling struct {
	receives int
	until    time.Time
}

func (c *ceiling) value() int {
	if time.Now().Before(c.until) {
		return c.receives
	}
	return maxExtraReceives
}

// lower does not prolong a limit that is in effect, so that occasional failures cannot keep it down for good.
func (c *ceiling) lower(receives int, lasting time.Duration) {
	c.receives = min(c.value(), receives)
	if now := time.Now(); !now.Before(c.until) {
		c.until = now.Add(lasting)
	}
}

// noteResponse adjusts the prefetch and the number of extra receives to the response to r.
func (w *Worker) noteResponse(r request, res response, took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()

	got, slow := len(res.deliveries), took > promptResponse
	switch {
	case !r.isExtra():
		if got == 0 {
			w.jobTime = 0 // After a pause, the next jobs may be of another kind.
		}
	case !res.firstTry, got == 0 && slow:
		w.extras.failed.lower(r.rank/2, failedCeilingTime)
	case got == 0:
		w.extras.empty.lower(r.rank-1, emptyCeilingTime)
	}

	if got < r.limit || slow {
		w.extras.allowed = 0
		clear(w.extras.groups)
		return
	}
	w.extras.grow(res.deliveries)
}

// stopPatience returns how long a receive may continue after shutdown begins.
func (w *Worker) stopPatience() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.extras.running > 0 {
		return max(w.opts.StopTimeout, backlogPatience)
	}
	return w.opts.StopTimeout
}

// followBacklog makes extra receives until ctx ends, and then waits for them.
func (w *Worker) followBacklog(ctx, calls context.Context) error {
	var receives sync.WaitGroup
	defer receives.Wait()
	for {
		var rank int
		n, ok := w.reserve(ctx, func() (size int) {
			size = w.claimExtraLocked()
			rank = w.extras.running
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
	if batch == 0 || free < batch || w.extras.running >= w.extras.limit() {
		return 0
	}
	w.extras.running++
	return batch
}

// receiveExtra makes one receive, for which n heads are reserved. It retries a failure only while that can recover
// the messages of a lost response. If the queue is gone, a permanent receiver stops the Worker.
func (w *Worker) receiveExtra(ctx, calls context.Context, n, rank int) {
	defer w.extraEnded()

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

func (w *Worker) extraEnded() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.extras.running--
	w.changedLocked()
}

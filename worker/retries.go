package worker

import (
	"context"
	"slices"
)

// A retry is a call with messages that have paused in the queue. While retries fail, they may also hang, and a Worker
// cannot choose what it receives. So it keeps them from taking all of its handlers.

// retries is a Worker's state of its retries. Worker.mu guards it.
type retries struct {
	running   int
	failing   bool // the last one has got Wait
	batchSize int  // for a BulkHandler
}

// noteRetryLocked applies the result of a retry. While they fail, each message gets a call of its own, so that a
// BulkHandler's Worker takes only as many as it has handlers. After a repair, the batches soon fill.
func (w *Worker) noteRetryLocked(failed bool) {
	w.retries.failing = failed
	if failed {
		w.retries.batchSize = 1
	} else {
		w.retries.batchSize = min(2*w.retries.batchSize, w.shape.limit.messages)
	}
}

// startRetryLocked counts j, whose messages have paused, as a retry. If retries are failing, and they and the kept
// messages already have half of the handlers, j yields instead. One retry may always run.
func (w *Worker) startRetryLocked(j *job) {
	share := max(w.opts.Concurrency/2-len(w.kept.jobs), 1)
	if w.retries.failing && w.retries.running >= share {
		j.yields = true
		return
	}
	j.isRetry = true
	w.retries.running++
}

// endRetryLocked frees the share of the handlers that j had as a retry, or for kept messages. Its handler has returned,
// or is stuck.
func (w *Worker) endRetryLocked(j *job) {
	delete(w.kept.jobs, j)
	if j.isRetry {
		j.isRetry = false
		w.retries.running--
	}
}

// returnExcessPaused returns the paused messages that need a whole handler and have found none, if arrived has any.
// The receives for a BulkHandler ask for hundreds of messages, and new ones would wait for all those calls, which may
// hang.
func (w *Worker) returnExcessPaused(ctx context.Context, arrived []*delivery) {
	if !w.shape.pools || w.opts.Prefetch > 0 { // With Prefetch, the Worker would receive them again at once.
		return
	}
	isExcess := func(d *delivery) bool { return d.paused && !d.wasKept() && d.weight == w.shape.limit.messages }
	stays := func(d *delivery) bool { return !isExcess(d) }

	var excess []*delivery
	w.mu.Lock()
	if slices.ContainsFunc(arrived, isExcess) {
		excess = w.takeWaitingLocked(stays)
	}
	w.mu.Unlock()

	w.returnUnhandled(ctx, excess, true)
}

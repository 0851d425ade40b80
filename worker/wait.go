package worker

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// After [Wait], the Worker asks the queue to pause the message, and forgets it. If the server rejects that request, the
// job holds the message, and calls the handler again. It repeats the request after each failure, because the server may
// have been upgraded. The rate of the calls in an outage is the subject of outage.go.

const (
	// maxPause is the limit up to which the queue lengthens the pauses of a message. It is also the longest time for
	// which the end of an outage can go unnoticed.
	maxPause = 8 * time.Second
	// pauseCount is the system attribute of a message that has paused before.
	pauseCount = "ApproximatePauseCount"
)

// untried returns the outcome of a message that waits although it has not failed in a call of its own. It needs no pause.
func untried() Outcome { return Outcome{kind: kindWait} }

func markUntried(list []*delivery) {
	for _, d := range list {
		d.outcome = untried()
		d.skipped = false
	}
}

func (d *delivery) waits() bool { return d.outcome.kind == kindWait }

// pause returns d, whose outcome is Wait, to the queue without counting its receive. It reports whether the Worker is rid
// of d. That is so even after an unanswered request, because another Worker may then have the message.
func (w *Worker) pause(ctx context.Context, d *delivery) (left bool) {
	longest := d.outcome.after
	if w.mode() == probingHeld { // The server may accept an undo without a pause, and the Worker would receive d again at once.
		longest = maxPause
	}

	err := w.undoReceive(ctx, d, longest, settleDeadline(d.end))
	switch {
	case permanent(err):
		return false
	case err != nil:
		w.failed(ctx, d, d.outcome, err)
	case d.outcome == untried():
		w.metrics.returned.Inc()
	}
	return true
}

// keep continues the leases of r, whose pause the server has rejected. It discards the outcomes, because a handler may
// return anything for the successors of a waiting message.
func (w *Worker) keep(ctx context.Context, r run) {
	markUntried(r)
	for _, d := range r {
		w.startRenewals(ctx, d)
	}
}

// waitOut settles the messages of j, of which some wait. It holds those that the server does not pause, until they have
// another outcome, or until handling, the context of j, ends.
func (w *Worker) waitOut(ctx, handling context.Context, j *job) {
	w.rest(j)
	held := w.settleAll(ctx, j.runs)

	var pauses backoff
	for len(held) > 0 && handling.Err() == nil {
		w.setHeld(j, len(held))
		if probe, ok := w.awaitTurn(handling, &pauses); ok {
			held = w.retry(ctx, handling, j, held, probe)
		}
	}
	w.setHeld(j, 0)

	for _, r := range held {
		r[0].skipped = true
	}
	w.settleAll(ctx, held)
}

// retry calls the handler again for the held runs of j, and returns those that are still held. A probe gets only the run that
// has failed least often, which has the best chance.
func (w *Worker) retry(ctx, handling context.Context, j *job, held []run, probe bool) []run {
	slices.SortStableFunc(held, func(a, b run) int { return cmp.Compare(a[0].failures, b[0].failures) })
	chosen, others := held, []run(nil)
	batch := slices.Concat(held...)
	if probe {
		chosen, others = held[:1], held[1:]
		batch = held[0][:min(len(held[0]), w.shape.ownCall)]
	}

	if !w.resume(handling, j, held, batch) {
		return held
	}
	w.handle(handling, j)
	w.rest(j)

	rejected := w.settleAll(ctx, chosen)
	if len(rejected) == 0 { // The server may have begun to accept pauses.
		return w.settleAll(ctx, others)
	}
	return slices.Concat(others, rejected)
}

// rest records that the handler of j has returned, although j keeps its place among Options.Concurrency.
func (w *Worker) rest(j *job) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.endCallLocked(j)
	j.resting = true
	if w.receivesEnded.Load() {
		j.cancel(ErrStopping)
	}
}

// resume prepares the resting job j for a call with batch, which is a part of held. It fails if ctx, the context of j, has ended.
func (w *Worker) resume(ctx context.Context, j *job, held []run, batch []*delivery) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if ctx.Err() != nil {
		return false
	}
	j.resting = false
	j.runs, j.batch = held, batch
	j.started = time.Now()
	w.occupyLocked(j, 1)
	return true
}

// setHeld records how many runs j holds.
func (w *Worker) setHeld(j *job, runs int) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if runs > 0 {
		w.health.holders[j] = struct{}{}
	} else {
		delete(w.health.holders, j)
	}
	for ; j.held < runs; j.held++ {
		w.metrics.waiting.Inc()
	}
	for ; j.held > runs; j.held-- {
		w.metrics.waiting.Dec()
	}
	w.changedLocked()
}

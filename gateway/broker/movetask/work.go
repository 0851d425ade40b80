package movetask

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/retry"
)

const (
	// reportTimeout bounds one attempt to report progress.
	reportTimeout = 10 * time.Second
	// cancelGrace is how long a batch of moves may go on after a cancellation. Interrupting the batch would make the
	// count of moved messages inexact.
	cancelGrace = 2 * time.Second
)

// worker runs one task. Its fields belong to the goroutine of work.
type worker struct {
	*Runner
	log       *slog.Logger
	task      catalog.Task
	interrupt <-chan struct{}
	rounds    Rounds

	moved    movedCount
	cursor   string // where a replay continues after the last batch
	reason   string // the error of the last batch, or what the task waits for
	failures int    // consecutive failed batches
	reported time.Time
}

// work moves the messages of a task until the task finishes, ctx ends, or another gateway
// takes the task over.
func (r *Runner) work(ctx context.Context, mover Mover, task catalog.Task, interrupt <-chan struct{}) {
	w := &worker{Runner: r, task: task, interrupt: interrupt}
	w.log = r.logger.With(slog.String("task", task.ID), slog.String("source", task.Source), slog.String("destination", task.Destination))
	resumed := task.Owner != r.owner
	if resumed && !w.takeOver(ctx) {
		return
	}

	w.rounds = &moveRounds{mover: mover, task: w.task}
	if task.Replay != "" {
		w.rounds = mover.OpenReplay(w.task, resumed)
	}
	defer w.rounds.Close()
	w.moved.confirmed = w.task.Moved
	w.reported = time.Now()

	if !resumed {
		w.logWarnings(ctx, mover)
	}

	// A gateway that ran the task earlier, or an interrupted batch, may have left rejected messages hidden. The task
	// would miss them and still report success.
	w.releaseRejected(ctx, mover)
	end, ok := w.run(ctx)
	if !ok {
		return
	}

	// Make rejected messages visible before counting, because a hidden message could be counted as moved. That also
	// ensures that a client who sees the task end can receive them.
	w.releaseRejected(ctx, mover)
	total := w.moved.final(ctx, w.log, mover, &w.task)
	if _, ok := w.report(ctx, catalog.Progress{Status: end.status, Moved: total, Reason: end.reason}); ok {
		w.log.LogAttrs(ctx, slog.LevelInfo, "move task finished", slog.String("status", string(end.status)),
			slog.Int64("moved", total), slog.String("reason", end.reason))
	}
}

// takeOver makes this Runner the owner of the task, and reports whether it has succeeded.
func (w *worker) takeOver(ctx context.Context) bool {
	task, ok := w.report(ctx, catalog.Progress{Status: catalog.TaskRunning, Moved: w.task.Moved, Was: w.task.Owner})
	if !ok {
		return false
	}
	w.task = task
	w.moved.unconfirmed = task.ToMove
	w.log.LogAttrs(ctx, slog.LevelInfo, "took over move task")
	return true
}

// run moves batches of messages, and returns the decision that ends the task. It returns false if ctx has ended, or
// the task is no longer this Runner's.
func (w *worker) run(ctx context.Context) (decision, bool) {
	for {
		cancelled, owned := w.status()
		if !owned {
			return decision{}, false
		}
		maxMessages := w.nextBatch()
		did := round{cancelled: cancelled}
		if !cancelled {
			did, owned = w.supervise(ctx, maxMessages)
		}
		if !owned || ctx.Err() != nil {
			return decision{}, false
		}

		w.record(ctx, &did)
		next := decide(w.task.Rate, did)
		// After a transient error or an interruption, more messages may have moved than were confirmed. An error that
		// fails the task has an exact count.
		if did.err != nil && next.status != catalog.TaskFailed {
			w.moved.unconfirmed += int64(maxMessages - did.moved)
		}
		if !next.status.Active() {
			return next, true
		}

		if !w.recordPlan(ctx) || !w.recordEnds(ctx) {
			return decision{}, false
		}
		if time.Since(w.reported) >= reportEvery-next.pause && !w.renew(ctx) {
			return decision{}, false
		}
		if !retry.Wait(ctx, next.pause, w.interrupt) {
			return decision{}, false
		}
	}
}

// nextBatch returns the maximum number of messages in the next batch.
func (w *worker) nextBatch() int {
	if w.failures > 0 && w.task.Replay == "" {
		return min(batch(w.task.Rate), retryBatch)
	}
	return batch(w.task.Rate)
}

// supervise runs one batch of moves. Meanwhile it keeps reporting progress, so that no other gateway takes the task
// over. It interrupts the batch after a cancellation, or if the task is no longer this Runner's.
func (w *worker) supervise(ctx context.Context, maxMessages int) (did round, owned bool) {
	roundCtx, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan round, 1)
	go func() {
		var r round
		began := time.Now()
		r.moved, r.last, r.err = w.rounds.Next(roundCtx, maxMessages)
		r.waitsFor = w.rounds.WaitsFor()
		r.took = time.Since(began)
		done <- r
	}()
	var grace *time.Timer
	for {
		select {
		case did = <-done:
			did.cancelled = grace != nil && did.err != nil
			return did, true
		case <-w.interrupt:
		case <-time.After(time.Until(w.reported.Add(reportEvery))):
			if !w.renew(ctx) {
				stop()
				return <-done, false
			}
		}
		if cancelled, _ := w.status(); cancelled && grace == nil {
			grace = time.AfterFunc(cancelGrace, stop)
			defer grace.Stop()
		}
	}
}

// record adds the result of a batch to the worker's totals, and completes the result for the decision on how to
// continue.
func (w *worker) record(ctx context.Context, did *round) {
	w.moved.confirmed += int64(did.moved)
	w.metrics.moved.Add(float64(did.moved))
	if w.task.Replay != "" {
		w.cursor = w.rounds.Cursor()
	}
	if did.err == nil {
		w.failures = 0
		w.reason = did.waitsFor
	} else if !did.cancelled {
		w.failures++
		w.reason = describe(did.err)
		w.log.LogAttrs(ctx, slog.LevelWarn, "moving messages failed", slog.Any("error", did.err), slog.Int("failures", w.failures))
	}
	if w.task.Plan != "" {
		did.total = w.task.ToMove
		did.unsent = w.task.ToMove - w.moved.confirmed
	}
	did.failures = w.failures
	did.age = w.catalog.ServerTime().Sub(time.UnixMilli(w.task.Started))
}

// recordPlan stores the set of messages that a replay has just counted, so that a gateway that takes over sends the
// same messages. It returns false if ctx has ended, or the task has finished or has another owner.
func (w *worker) recordPlan(ctx context.Context) bool {
	if w.task.Replay == "" || w.task.Plan != "" {
		return true
	}
	w.task.Plan, w.task.ToMove = w.rounds.Plan()
	if w.task.Plan == "" {
		return true
	}
	_, ok := w.report(ctx, catalog.Progress{
		Status: catalog.TaskRunning, Moved: w.moved.confirmed, Cursor: w.cursor, Plan: w.task.Plan, ToMove: w.task.ToMove,
	})
	return ok
}

// recordEnds stores the end offsets of a move task that was started without them, so that a gateway that takes over
// moves the same messages.
// It returns false if ctx has ended, or the task has finished or has another owner.
func (w *worker) recordEnds(ctx context.Context) bool {
	if w.task.Replay != "" || w.rounds.Cursor() == w.task.Cursor {
		return true
	}

	w.task.Cursor = w.rounds.Cursor()
	_, w.task.ToMove = w.rounds.Plan()
	_, ok := w.report(ctx, catalog.Progress{Status: catalog.TaskRunning, Moved: w.moved.confirmed, Cursor: w.task.Cursor, ToMove: w.task.ToMove})
	w.reported = time.Now()
	return ok
}

// status reports whether the task was cancelled, possibly through another gateway, and whether it is active
// and owned by this Runner.
func (w *worker) status() (cancelled, owned bool) {
	for _, now := range w.catalog.Tasks(w.task.Source) {
		if now.ID == w.task.ID {
			return now.Status == catalog.TaskCancelling, now.Status.Active() && now.Owner == w.owner
		}
	}
	return false, false
}

// renew reports the progress of the completed batches, which keeps other gateways from taking the task over. It
// returns false if ctx has ended, or the task has finished or has another owner.
func (w *worker) renew(ctx context.Context) bool {
	p := catalog.Progress{Status: catalog.TaskRunning, Moved: w.moved.confirmed, Cursor: w.cursor, Reason: w.reason}
	_, ok := w.report(ctx, p)
	w.reported = time.Now()
	return ok
}

// report retries a progress report until it is recorded. It returns false if ctx has ended, or
// the task has finished or has another owner.
func (w *worker) report(ctx context.Context, p catalog.Progress) (catalog.Task, bool) {
	p.Owner = w.owner
	for failures := 0; ; failures++ {
		once, cancel := context.WithTimeout(ctx, reportTimeout)
		now, err := w.catalog.ReportTask(once, w.task, p)
		cancel()
		switch {
		case err == nil:
			return now, true
		case errors.Is(err, catalog.ErrNotFound):
			w.log.LogAttrs(ctx, slog.LevelInfo, "move task was ended or taken over by another gateway, or its queue is gone")
			return catalog.Task{}, false
		case ctx.Err() != nil:
			return catalog.Task{}, false
		}
		w.log.LogAttrs(ctx, slog.LevelWarn, "reporting a move task failed", slog.Any("error", err))
		if !pauses().Wait(ctx, failures) {
			return catalog.Task{}, false
		}
	}
}

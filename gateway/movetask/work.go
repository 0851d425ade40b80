package movetask

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/retry"
)

// reportTimeout bounds one attempt to report progress.
const reportTimeout = 10 * time.Second

// work moves the messages of a task until the task finishes, ctx ends, or another gateway
// takes the task over.
func (r *Runner) work(ctx context.Context, mover Mover, task catalog.Task, interrupt <-chan struct{}) {
	log := r.logger.With(slog.String("task", task.ID), slog.String("source", task.Source), slog.String("destination", task.Destination))
	var moved tally
	replayer, replays := mover.(Replayer)
	if task.Replay != "" && !replays {
		return
	}
	resumed := task.Owner != r.owner
	if resumed {
		moved.unconfirmed = task.ToMove
		var ok bool
		if task, ok = r.report(ctx, log, task, catalog.Progress{Status: catalog.TaskRunning, Moved: task.Moved, Was: task.Owner}); !ok {
			return
		}
		log.LogAttrs(ctx, slog.LevelInfo, "took over move task")
	}
	rounds := Rounds(&moveRounds{mover, task})
	most := batch(task.Rate)
	if task.Replay != "" {
		rounds = replayer.OpenReplay(task, resumed)
		if task.Rate == 0 {
			most = unlimitedReplay
		}
	}
	defer rounds.Close()
	moved.confirmed = task.Moved
	reported := time.Now()
	failures := 0
	for {
		// A cancellation may have come through another gateway.
		now, active := r.find(task)
		if !active {
			return
		}
		did := round{cancelled: now.Status == catalog.TaskCancelling}
		began := time.Now()
		if !did.cancelled {
			did.moved, did.last, did.err = rounds.Next(ctx, most)
		}
		if ctx.Err() != nil {
			return
		}
		moved.confirmed += int64(did.moved)
		r.metrics.moved.Add(float64(did.moved))
		failures++
		if did.err == nil {
			failures = 0
		} else {
			log.LogAttrs(ctx, slog.LevelWarn, "moving messages failed", slog.Any("error", did.err), slog.Int("failures", failures))
		}
		did.failures = failures
		did.took = time.Since(began)
		did.age = time.Since(time.UnixMilli(task.Started))
		next := decide(task.Rate, did)
		if next.status.Active() {
			if did.err != nil { // an error that ends the task comes with an exact count
				moved.unconfirmed += int64(most - did.moved)
			}
			if time.Since(reported) >= reportEvery-next.pause {
				if _, ok := r.report(ctx, log, task, catalog.Progress{Status: next.status, Moved: moved.confirmed, Cursor: rounds.Cursor()}); !ok {
					return
				}
				reported = time.Now()
			}
			if !retry.Wait(ctx, next.pause, interrupt) {
				return
			}
			continue
		}
		total := moved.final(ctx, log, mover, &task)
		if _, ok := r.report(ctx, log, task, catalog.Progress{Status: next.status, Moved: total, Reason: next.reason}); ok {
			log.LogAttrs(ctx, slog.LevelInfo, "move task finished", slog.String("status", string(next.status)),
				slog.Int64("moved", total), slog.String("reason", next.reason))
		}
		return
	}
}

// find returns the catalog's record of a task, and whether it is active and owned by this Runner.
func (r *Runner) find(t catalog.Task) (catalog.Task, bool) {
	for _, now := range r.catalog.Tasks(t.Source) {
		if now.ID == t.ID {
			return now, now.Status.Active() && now.Owner == r.owner
		}
	}
	return catalog.Task{}, false
}

// report retries a progress report until it is recorded. It returns false if ctx has ended, or
// the task has finished or has another owner.
func (r *Runner) report(ctx context.Context, log *slog.Logger, t catalog.Task, p catalog.Progress) (catalog.Task, bool) {
	p.Owner = r.owner
	for failures := 0; ; failures++ {
		once, cancel := context.WithTimeout(ctx, reportTimeout)
		now, err := r.catalog.ReportTask(once, t, p)
		cancel()
		switch {
		case err == nil:
			return now, true
		case errors.Is(err, catalog.ErrNotFound):
			log.LogAttrs(ctx, slog.LevelInfo, "move task was ended or taken over by another gateway, or its queue is gone")
			return catalog.Task{}, false
		case ctx.Err() != nil:
			return catalog.Task{}, false
		}
		log.LogAttrs(ctx, slog.LevelWarn, "reporting a move task failed", slog.Any("error", err))
		if !pauses().Wait(ctx, failures) {
			return catalog.Task{}, false
		}
	}
}

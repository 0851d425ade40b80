package worker

import (
	"context"
	"log/slog"
	"slices"
	"time"
)

// waitLogInterval is the least time between two log records about [Wait], because all handlers tend to wait together.
const waitLogInterval = 10 * time.Second

// waiting returns the messages of r that need another call: one whose outcome is [Wait], and its successors.
func (r run) waiting() run {
	first := slices.IndexFunc(r, func(d *delivery) bool { return !d.outcome.deletes() })
	if first < 0 || r[first].outcome.kind != kindWait {
		return nil
	}
	return r[first:]
}

func (r run) isDone() bool { return r.waiting() == nil }

func (j *job) waiting() (batch []*delivery) {
	for _, r := range j.runs {
		batch = append(batch, r.waiting()...)
	}
	return batch
}

// waitOut calls the handler again while messages of j wait, until handling ends or the Worker shuts down.
// The job keeps its handler meanwhile, so the Worker receives nothing in its place.
func (w *Worker) waitOut(ctx, handling context.Context, j *job) {
	w.metrics.waiting.Inc()
	defer w.metrics.waiting.Dec()

	var pauses backoff
	for batch := j.waiting(); len(batch) > 0; batch = j.waiting() {
		pause := pauses.advance()
		if !w.restartTimeLimit(handling, j, pause) {
			return
		}
		w.logWait(ctx, batch)
		w.startSettling(ctx, j, w.takeDoneRuns(j))

		select {
		case <-time.After(pause):
			w.handle(handling, j, batch)
		case <-handling.Done():
			return
		case <-w.receivesEnded:
			return
		}
	}
}

// takeDoneRuns removes and returns the runs of j that do not wait.
func (w *Worker) takeDoneRuns(j *job) []run {
	w.mu.Lock()
	defer w.mu.Unlock()

	done := slices.DeleteFunc(slices.Clone(j.runs), func(r run) bool { return !r.isDone() })
	w.occupyLocked(j, -1)
	j.runs = slices.DeleteFunc(j.runs, run.isDone)
	j.batch = slices.Concat(j.runs...)
	w.occupyLocked(j, 1)
	return done
}

func (w *Worker) logWait(ctx context.Context, batch []*delivery) {
	last := w.waitLogged.Load()
	now := time.Now().UnixNano()
	if time.Duration(now-last) < waitLogInterval || !w.waitLogged.CompareAndSwap(last, now) {
		return
	}
	w.log.LogAttrs(ctx, slog.LevelWarn, "handler cannot work now; keeping its messages", slog.String("message_id", batch[0].message.ID),
		slog.Int("messages", len(batch)), slog.Time("received", batch[0].received), slog.String("error", batch[0].outcome.reason))
}

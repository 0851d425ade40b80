package worker

import (
	"context"
	"slices"
	"time"
)

// run is the messages of a job that depend on each other: consecutive messages of one FIFO group from one receive,
// or one message of a standard queue. It is never empty. Its messages remain the first held messages of their group
// until they are settled, unless the handler gets stuck.
type run []*delivery

func (r run) last() *delivery { return r[len(r)-1] }

// job is the work of one handler, until its messages are settled. Only a BulkHandler gets several runs.
type job struct {
	cancel    context.CancelCauseFunc // cancels the handler
	postponed bool                    // the handler is not called, because the first message keeps hanging
	yields    bool                    // its messages pause again without a call, which would be one retry too many

	runs  []run
	batch []*delivery // the messages that the handler gets

	// Guarded by Worker.mu.
	started   time.Time // of the handler's current call
	isRetry   bool      // it counts as a running retry (retries.go)
	keptHeads int       // its share of kept.inJobs
	stuck     bool      // the handler has outlasted both its time limit and a lease
}

// newJob returns a job, and the context for its handler.
func newJob(ctx context.Context, runs []run) (j *job, handling context.Context) {
	handling, cancel := context.WithCancelCause(ctx)
	j = &job{runs: runs, batch: slices.Concat(runs...), started: time.Now(), cancel: cancel}
	for _, r := range runs {
		for _, d := range r {
			d.stage = running
			d.job = j
			d.run = r
		}
	}
	return j, handling
}

func (j *job) first() *delivery { return j.batch[0] }

// runLocked returns the longest run that begins with head. It shares its memory with the group.
func (w *Worker) runLocked(head *delivery) run {
	if head.group == nil {
		return run{head}
	}

	// A later receive may repeat the messages, if their leases have expired.
	held := head.group.held
	if end := slices.IndexFunc(held, func(d *delivery) bool { return d.attempt != head.attempt }); end >= 0 {
		return held[:end]
	}
	return held
}

// ownCallLocked returns the runs of a call that head shares with no other head.
func (w *Worker) ownCallLocked(head *delivery) []run {
	r := w.runLocked(head)
	return []run{slices.Clone(r[:min(len(r), w.shape.ownCall)])}
}

// process runs the handler of j and settles its messages.
func (w *Worker) process(ctx, handling context.Context, j *job) {
	switch {
	case j.postponed:
		j.first().outcome = w.postpone(handling, j.first())
	case j.yields:
		for _, r := range j.runs {
			r[0].outcome = Outcome{kind: kindWait}
		}
	default:
		w.handle(handling, j)
	}

	w.returned(ctx, j)

	if left := w.settleAll(ctx, j.runs); len(left) > 0 {
		refused := w.keep(ctx, j, left)
		for _, r := range refused {
			r[0].skipped = true
		}
		w.settleAll(ctx, refused)
	}
	w.finished(j)
}

// restartTimeLimit prepares j for another call of the handler. It fails if ctx, the context of j, has ended.
func (w *Worker) restartTimeLimit(ctx context.Context, j *job) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if ctx.Err() != nil {
		return false
	}
	j.started = time.Now()
	return true
}

package worker

import (
	"context"
	"slices"
	"sync"
	"time"
)

// run is the messages of a job that depend on each other: consecutive messages of one FIFO group from one receive,
// or one message of a standard queue. It is never empty. Its messages remain the first held messages of their group
// until they are settled, unless the handler gets stuck.
type run []*delivery

func (r run) last() *delivery { return r[len(r)-1] }

// job is the work of one handler, until its messages are settled. Only a BulkHandler gets several runs.
type job struct {
	runs      []run
	batch     []*delivery             // the messages of all runs
	cancel    context.CancelCauseFunc // cancels the handler
	postponed bool                    // the handler is not called, because the first message keeps hanging

	// Guarded by Worker.mu.
	started time.Time // of the handler's current call
	stuck   bool      // the handler has outlasted both its time limit and a lease
}

func newJob(runs []run, cancel context.CancelCauseFunc) *job {
	j := &job{runs: runs, batch: slices.Concat(runs...), started: time.Now(), cancel: cancel}
	for _, r := range runs {
		for _, d := range r {
			d.stage = running
			d.job = j
			d.run = r
		}
	}
	return j
}

func (j *job) first() *delivery { return j.batch[0] }

// runLocked returns the longest run that begins with head. It shares its memory with the group.
func (w *Worker) runLocked(head *delivery) run {
	if w.opts.Handler != nil || head.group == nil {
		return run{head}
	}

	// A later receive may repeat the messages, if their leases have expired.
	held := head.group.held
	if end := slices.IndexFunc(held, func(d *delivery) bool { return d.attempt != head.attempt }); end >= 0 {
		return held[:end]
	}
	return held
}

// process runs the handler of j and settles its messages.
func (w *Worker) process(ctx, handling context.Context, j *job) {
	// These calls are deferred so that they also run after runtime.Goexit.
	defer w.finished()
	defer w.settleRuns(ctx, j)
	defer w.returned(ctx, j)

	switch {
	case j.postponed:
		j.first().outcome = w.postpone(handling, j.first())
	case w.opts.BulkHandler != nil:
		w.handleBulk(handling, j)
	case w.opts.BatchHandler != nil:
		w.call(handling, j.batch, w.callBatch)
	default:
		w.call(handling, j.batch, w.callSingle)
	}
}

// settleRuns settles the runs of j independently of each other.
func (w *Worker) settleRuns(ctx context.Context, j *job) {
	settle := func(r run) {
		w.settle(ctx, r)
		w.settled(ctx, r)
	}

	var others sync.WaitGroup
	for _, r := range j.runs[1:] {
		others.Go(func() { settle(r) })
	}
	settle(j.runs[0])
	others.Wait()
}

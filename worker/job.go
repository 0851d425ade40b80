package worker

import (
	"context"
	"time"
)

// job is one call of the handler, until its messages are settled. In a FIFO queue, they remain the
// first held messages of their group for that long, unless the handler gets stuck.
type job struct {
	batch     []*delivery // never empty
	started   time.Time
	cancel    context.CancelCauseFunc // cancels the handler
	postponed bool                    // the handler is not called, because the first message keeps hanging

	// stuck is set if the handler has outlasted both its time limit and a lease. Worker.mu guards it.
	stuck bool
}

func (j *job) first() *delivery { return j.batch[0] }

func (j *job) last() *delivery { return j.batch[len(j.batch)-1] }

// batchLocked returns the messages of the job that begins with head.
func (w *Worker) batchLocked(head *delivery) []*delivery {
	batch := []*delivery{head}
	if w.opts.BatchHandler == nil || head.group == nil {
		return batch
	}

	// A later receive may repeat the messages, if their leases have expired.
	for _, d := range head.group.held[1:] {
		if d.attempt != head.attempt {
			break
		}
		batch = append(batch, d)
	}
	return batch
}

// process runs the handler of j and settles its messages.
func (w *Worker) process(ctx, handling context.Context, j *job) {
	var r result // stays unfinished if the handler does not return
	// These calls are deferred so that they also run after runtime.Goexit.
	defer w.settled(ctx, j)
	defer func() { w.settle(ctx, j, r) }()
	defer w.returned(ctx, j)
	r = w.handleInTime(handling, j)
}

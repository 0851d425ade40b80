package worker

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
)

// Handler processes one message and returns its outcome. ctx is cancelled when the lease
// is lost, the Worker stops or Options.HandlerTimeout has passed; context.Cause returns
// [ErrLeaseLost], [ErrStopping] or [ErrHandlerTimeout].
type Handler func(ctx context.Context, m Message) Outcome

// BatchHandler processes the messages that one receive has returned for one FIFO group: one to
// ten, in order. On a standard queue, and under a redrive policy, each batch has one message.
// ctx is cancelled as for a [Handler], also if only one message loses its lease.
//
// The Worker deletes the first finished messages with one call. If a message is left, next is
// the outcome of batch[finished], and the later messages return to the queue. [Ack] means that no
// message has failed: it deletes nothing more, and batch[finished] returns to the queue too.
//
// A panic counts as 0 and [Unfinished]. So does an invalid result, which is logged: a count
// outside 0 to len(batch), or 0 with Ack.
type BatchHandler func(ctx context.Context, batch []Message) (finished int, next Outcome)

// result is what a BatchHandler has returned. The zero value leaves the whole batch unfinished.
type result struct {
	finished int
	next     Outcome
}

// forBatches adapts h to batches of one message.
func (h Handler) forBatches(ctx context.Context, batch []Message) (finished int, next Outcome) {
	o := h(ctx, batch[0])
	if o.kind == kindAck {
		return 1, o
	}
	return 0, o
}

// handle calls the handler. After a panic or an invalid result, it returns the zero value.
func (w *Worker) handle(ctx context.Context, j *job) result {
	defer func() {
		if fault := recover(); fault != nil {
			w.metrics.panics.Inc()
			w.log.LogAttrs(ctx, slog.LevelError, "handler panicked", slog.String("message_id", j.first().message.ID),
				slog.String("panic", fmt.Sprint(fault)), slog.String("stack", string(debug.Stack())))
		}
	}()

	batch := make([]Message, len(j.batch))
	for i, d := range j.batch {
		batch[i] = d.message
	}
	finished, next := w.handler(ctx, batch)

	acksNothing := finished == 0 && next.kind == kindAck
	if finished < 0 || finished > len(batch) || acksNothing {
		w.log.LogAttrs(ctx, slog.LevelError, "handler returned an invalid count; its batch stays unfinished",
			slog.String("message_id", j.first().message.ID), slog.Int("messages", len(batch)),
			slog.Int("finished", finished), slog.String("outcome", next.String()))
		return result{}
	}
	return result{finished: finished, next: next}
}

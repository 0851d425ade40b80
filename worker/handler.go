package worker

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
)

// Handler processes one message and returns its outcome. ctx is cancelled when the lease
// is lost, the Worker stops or Options.HandlerTimeout has passed; context.Cause returns
// [ErrLeaseLost], [ErrStopping] or [ErrHandlerTimeout].
type Handler func(ctx context.Context, m Message) Outcome

// BatchHandler processes the messages that one receive has returned for one FIFO group: one to
// ten, in order. On a standard queue, and under a redrive policy, each batch has one message;
// for larger ones there, use a [BulkHandler].
// ctx is cancelled as for a [Handler], also if only one message loses its lease.
//
// The Worker deletes the first finished messages with one call. If a message is left, next is
// the outcome of batch[finished], and the later messages return to the queue. [Ack] means that no
// message has failed: it deletes nothing more, and batch[finished] returns to the queue too. After
// [Wait], the group continues at batch[finished], and the later messages lose no attempt either.
//
// A panic counts as 0 and [Unfinished]. So does an invalid result, which is logged: a count
// outside 0 to len(batch), or 0 with Ack.
type BatchHandler func(ctx context.Context, batch []Message) (finished int, next Outcome)

// call makes one call of the handler. It returns false after a panic or an invalid result, which delete nothing.
func (w *Worker) call(ctx context.Context, batch []*delivery) (succeeded bool) {
	for _, d := range batch {
		d.outcome = Unfinished()
		d.skipped = false
	}

	var handler sync.WaitGroup // The handler may end its goroutine with runtime.Goexit.
	handler.Go(func() { succeeded = w.invoke(ctx, batch) })
	handler.Wait()
	return succeeded
}

// invoke runs the handler within Options.HandlerTimeout, and recovers from its panic.
func (w *Worker) invoke(ctx context.Context, batch []*delivery) bool {
	id := slog.String("message_id", batch[0].message.ID)
	size := slog.Int("messages", len(batch))
	if w.opts.HandlerTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, w.opts.HandlerTimeout, ErrHandlerTimeout)
		defer cancel()
	}

	defer func() {
		if fault := recover(); fault != nil {
			w.metrics.panics.Inc()
			w.log.LogAttrs(ctx, slog.LevelError, "handler panicked", id, size,
				slog.String("panic", fmt.Sprint(fault)), slog.String("stack", string(debug.Stack())))
		}
		if hasTimedOut(ctx) {
			w.log.LogAttrs(ctx, slog.LevelWarn, "handler timed out", id, size, slog.String("outcome", decisiveOutcome(batch).String()))
		}
	}()

	w.metrics.called(len(batch))
	return w.shape.invoke(ctx, batch)
}

// decisiveOutcome returns the first outcome in batch that is not Ack, if there is one.
func decisiveOutcome(batch []*delivery) Outcome {
	for _, d := range batch {
		if d.outcome.kind != kindAck && !d.skipped {
			return d.outcome
		}
	}
	return Ack()
}

func (w *Worker) callSingle(ctx context.Context, batch []*delivery) bool {
	batch[0].outcome = w.opts.Handler(ctx, batch[0].message)
	return true
}

func (w *Worker) callBatch(ctx context.Context, batch []*delivery) bool {
	finished, next := w.opts.BatchHandler(ctx, messagesOf(batch))

	acksNothing := finished == 0 && next.kind == kindAck
	if finished < 0 || finished > len(batch) || acksNothing {
		w.log.LogAttrs(ctx, slog.LevelError, "handler returned an invalid count; its batch stays unfinished",
			slog.String("message_id", batch[0].message.ID), slog.Int("messages", len(batch)),
			slog.Int("finished", finished), slog.String("outcome", next.String()))
		return false
	}

	for i, d := range batch {
		switch {
		case i < finished:
			d.outcome = Ack()
		case i == finished && next.kind != kindAck:
			d.outcome = next
		default:
			d.skipped = true
		}
	}
	return true
}

func messagesOf(batch []*delivery) []Message {
	messages := make([]Message, len(batch))
	for i, d := range batch {
		messages[i] = d.message
	}
	return messages
}

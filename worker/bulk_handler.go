package worker

import (
	"context"
	"log/slog"
	"slices"
)

// BulkHandler processes many messages in one call, for example with a bulk insert. It returns one
// outcome for each message, in the order of batch, which it must not change. Options.BulkSize,
// BulkBytes and BulkWait limit the batch. ctx is cancelled as for a [Handler], also if only one
// message loses its lease.
//
// In a FIFO queue, the messages of a group are in order. Once one of them has an outcome other than
// [Ack] or [Drop], the handler must skip the later ones: whatever their outcomes, they are
// handled again after it. Under a redrive policy, a batch has at most one message of each group.
//
// A call fails if it panics, exceeds Options.HandlerTimeout or returns the wrong number of outcomes.
// It then deletes nothing. The Worker logs the failure, and calls the handler again with each tenth of
// the batch, and so on. That uses up no attempts. Only a message that fails alone counts as [Unfinished].
// These calls are made one after another, and the messages are deleted after the last, so make a failing call fail quickly.
//
// [Wait] divides a batch too, except in an outage, and only a message that gets it alone is paused. Messages that
// have paused share no batch with new ones. After the time limit, one Wait applies to the whole batch.
// [Retry] and [RetryAfter] divide nothing, so return them only for the messages that are at fault.
//
// A crash leaves no chance to divide a batch. So a new Worker begins with small batches of messages that were
// received often, and under a redrive policy, a message gets a call of its own on its last allowed receive.
// Batches therefore need a maxReceiveCount above 1. As with a [Handler], a crash still costs an attempt of
// every message that the Worker holds.
type BulkHandler func(ctx context.Context, batch []Message) []Outcome

// failedBatchParts is the number of parts into which a failed batch is divided. With halves, a message that always
// times out would hold up the others for eleven time limits instead of four.
const failedBatchParts = 10

// handle gives outcomes to the batch of j. It divides a shared call that fails, until ctx ends.
func (w *Worker) handle(ctx context.Context, j *job) {
	stopped := stoppedGroups{}
	parts := [][]*delivery{slices.Clone(j.batch)}
	for len(parts) > 0 {
		part := slices.DeleteFunc(parts[0], stopped.includes)
		parts = parts[1:]
		if len(part) == 0 {
			continue
		}

		failed := w.callPart(ctx, j, part)
		if len(failed) < len(part) {
			stopped.add(part)
		}
		parts = append(tenths(failed), parts...)
		if len(parts) == 0 {
			return
		}

		if slices.ContainsFunc(part, (*delivery).waits) && !w.dividesAfterWait() {
			markUntried(slices.Concat(parts...))
			return
		}
		if !w.restartTimeLimit(ctx, j) {
			return
		}
	}
}

// callPart makes one call of the handler of j, and returns the messages that need a smaller one.
func (w *Worker) callPart(ctx context.Context, j *job, part []*delivery) (failed []*delivery) {
	valid := w.call(ctx, part)
	waiting := waitingIn(part)
	w.noteCall(ctx, j, part, waiting)

	switch {
	case !w.isShared(part):
		return nil
	case !valid:
		return part
	}
	markUntried(waiting)
	return waiting
}

// isShared reports whether any of several messages can be what fails a call with batch.
func (w *Worker) isShared(batch []*delivery) bool { return w.shape.pools && len(batch) > 1 }

// dividesAfterWait reports whether smaller calls are worth making now. In an outage, they would all fail.
func (w *Worker) dividesAfterWait() bool { return w.outageEnd() == nil && !w.receivesEnded.Load() }

// tenths divides batch into at most failedBatchParts parts.
func tenths(batch []*delivery) [][]*delivery {
	size := (len(batch) + failedBatchParts - 1) / failedBatchParts
	return slices.Collect(slices.Chunk(batch, max(size, 1)))
}

// stoppedGroups has, for each FIFO group whose later messages must be skipped, the outcome that has stopped it.
type stoppedGroups map[string]Outcome

func (s stoppedGroups) includes(d *delivery) bool {
	_, ok := s[d.message.GroupID]
	return ok
}

// add stops the groups in which a call has left a message of batch in the queue.
func (s stoppedGroups) add(batch []*delivery) {
	for _, d := range batch {
		if d.queue.fifo && !d.outcome.deletes() && d.outcome != untried() && !s.includes(d) {
			s[d.message.GroupID] = d.outcome
		}
	}
}

// waitingIn returns the messages of a call that must wait. In a FIFO group, the first one that is not deleted decides
// for its successors too.
func waitingIn(batch []*delivery) (waiting []*delivery) {
	stopped := stoppedGroups{}
	for i, d := range batch {
		stopped.add(batch[i : i+1])
		outcome, ok := stopped[d.message.GroupID]
		if !ok {
			outcome = d.outcome
		}
		if outcome.kind == kindWait {
			waiting = append(waiting, d)
		}
	}
	return waiting
}

func (w *Worker) callBulk(ctx context.Context, batch []*delivery) bool {
	messages := messagesOf(batch)
	outcomes := w.opts.BulkHandler(ctx, messages)

	switch {
	case hasTimedOut(ctx):
		at := slices.IndexFunc(outcomes, func(o Outcome) bool { return o.kind == kindWait })
		if at < 0 {
			return false
		}
		outcomes = slices.Repeat(outcomes[at:at+1], len(batch))
	case len(outcomes) != len(batch):
		w.log.LogAttrs(ctx, slog.LevelError, "handler returned the wrong number of outcomes",
			slog.String("message_id", batch[0].message.ID), slog.Int("messages", len(batch)), slog.Int("outcomes", len(outcomes)))
		return false
	case isAmbiguous(batch, messages, outcomes):
		w.log.LogAttrs(ctx, slog.LevelError, "handler reordered its batch, so its outcomes cannot be matched to the messages",
			slog.String("message_id", batch[0].message.ID), slog.Int("messages", len(batch)))
		return false
	}

	for i, d := range batch {
		d.outcome = outcomes[i]
	}
	return true
}

// isAmbiguous reports whether the handler has moved its messages, for example by sorting them, and their outcomes differ.
func isAmbiguous(batch []*delivery, messages []Message, outcomes []Outcome) bool {
	inPlace := slices.EqualFunc(batch, messages, func(d *delivery, m Message) bool { return d.message.ID == m.ID })
	return !inPlace && slices.ContainsFunc(outcomes, func(o Outcome) bool { return o != outcomes[0] })
}

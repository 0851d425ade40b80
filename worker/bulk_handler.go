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
// the batch in turn, and so on. That uses up no attempts. Only a message that fails alone counts as [Unfinished].
//
// [Wait] divides a batch too, and only a message that gets it alone is paused. Those parts run at the same time, in
// about half of the handlers, and each is deleted as soon as it has succeeded. In an outage, all are paused instead.
// Messages that have paused share no batch with new ones. After the time limit, one Wait applies to the whole batch.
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

// partSize returns the size of the parts into which a number of failed messages is divided.
func partSize(messages int) int { return (messages + failedBatchParts - 1) / failedBatchParts }

// handle gives outcomes to the messages of j. It divides a shared call that gives none, until ctx ends.
// Wait is an outcome: the parts that follow it are jobs of their own (kept.go).
func (w *Worker) handle(ctx context.Context, j *job) {
	stoppedGroups := map[string]bool{}
	inStoppedGroup := func(d *delivery) bool { return stoppedGroups[d.message.GroupID] }

	pending := [][]*delivery{slices.Clone(j.batch)}
	for len(pending) > 0 {
		batch := slices.DeleteFunc(pending[0], inStoppedGroup)
		pending = pending[1:]
		if len(batch) == 0 {
			continue
		}

		isValid := w.call(ctx, batch)
		w.noteCall(ctx, j, batch)
		if isValid || !w.isShared(batch) {
			for _, d := range batch {
				if d.queue.fifo && !d.outcome.deletes() {
					stoppedGroups[d.message.GroupID] = true
				}
			}
		} else {
			parts := slices.Collect(slices.Chunk(batch, partSize(len(batch))))
			pending = append(parts, pending...)
		}

		if len(pending) > 0 && !w.restartTimeLimit(ctx, j) {
			return
		}
	}
}

// isShared reports whether any of several messages can be what fails a call with batch.
func (w *Worker) isShared(batch []*delivery) bool { return w.shape.pools && len(batch) > 1 }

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

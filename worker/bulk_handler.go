package worker

import (
	"context"
	"log/slog"
	"slices"
	"time"
)

// BulkHandler processes many messages in one call, for example with a bulk insert. It returns one
// outcome for each message, in the order of batch, which it must not change. Options.BulkSize,
// BulkBytes and BulkWait limit the batch. ctx is cancelled as for a [Handler], also if only one
// message loses its lease.
//
// In a FIFO queue, the messages of a group are in order. Once one of them has an outcome other than
// [Ack] or [Drop], the handler must skip the later ones: they return to the queue, whatever their
// outcomes. Under a redrive policy, a batch has at most one message of each group.
//
// A call fails if it panics, exceeds Options.HandlerTimeout or returns the wrong number of outcomes.
// It then deletes nothing. The Worker logs the failure, and calls the handler again with each tenth of
// the batch, and so on. That uses up no attempts. Only a message that fails alone counts as [Unfinished].
//
// A handler may also retry a whole batch because of one message. To free the others, a message gets a
// call of its own on receive 4, 8, 16 and so on, and on its last allowed receive under a redrive policy.
// Batches therefore need a maxReceiveCount above 1.
type BulkHandler func(ctx context.Context, batch []Message) []Outcome

// failedBatchParts is the number of parts into which a failed batch is divided. With halves, a message that always
// times out would hold up the others for eleven time limits instead of four.
const failedBatchParts = 10

// handleBulk gives the messages of j their outcomes. It divides a batch whose call fails, until ctx ends.
func (w *Worker) handleBulk(ctx context.Context, j *job) {
	stoppedGroups := map[string]bool{}
	inStoppedGroup := func(d *delivery) bool { return stoppedGroups[d.message.GroupID] }

	pending := [][]*delivery{slices.Clone(j.batch)}
	for len(pending) > 0 {
		batch := slices.DeleteFunc(pending[0], inStoppedGroup)
		pending = pending[1:]
		if len(batch) == 0 {
			continue
		}

		succeeded := w.call(ctx, batch, w.callBulk)
		if succeeded || len(batch) == 1 {
			for _, d := range batch {
				if d.queue.fifo && !d.outcome.deletes() {
					stoppedGroups[d.message.GroupID] = true
				}
			}
		} else {
			partSize := (len(batch) + failedBatchParts - 1) / failedBatchParts
			pending = append(slices.Collect(slices.Chunk(batch, partSize)), pending...)
		}

		if len(pending) > 0 && !w.restartTimeLimit(ctx, j) {
			return
		}
	}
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

// callBulk is the invocation of a BulkHandler.
func (w *Worker) callBulk(ctx context.Context, batch []*delivery) bool {
	messages := messagesOf(batch)
	outcomes := w.opts.BulkHandler(ctx, messages)

	switch {
	case hasTimedOut(ctx):
		return false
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

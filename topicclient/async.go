package topicclient

import (
	"context"
	"log/slog"

	"sqsgate/partition"
)

// WriteAsync adds a message to the Writer's buffer, and returns without waiting for the server. If the buffer is full,
// it waits for room until ctx ends. Once it has returned, ctx no longer matters, and the caller may reuse the message's
// memory. The message is stored after those of its group whose calls have already returned. The groups of a busy partition
// take turns. While messages are being stored, a group that has many in the buffer leaves its last eighth to the others.
//
// If WriteAsync returns an error, that matches [ErrNotWritten], and done is not called. Otherwise done is called once,
// with nil when the message is durable. It may be nil. The Writer retries through throttling, splits and outages until it
// is closed, so failures are rare; a deleted topic and a missing permission are examples. A failure stops the message's
// group: its later messages fail with [ErrGroupStopped], until [Writer.Resume] is called.
//
// The Writer calls one done function at a time, in each group's order. The function must be quick. It must not call
// Write, WriteAsync, Flush or Close, which could wait for it.
func (w *Writer) WriteAsync(ctx context.Context, m Message, done func(error)) error {
	return w.enqueue(ctx, m, done, true)
}

// TryWriteAsync is [Writer.WriteAsync], but fails with [ErrBufferFull] instead of waiting for room. That does not stop
// the group, so to keep its order, repeat the message before you pass the next one.
func (w *Writer) TryWriteAsync(ctx context.Context, m Message, done func(error)) error {
	return w.enqueue(ctx, m, done, false)
}

func (w *Writer) enqueue(ctx context.Context, m Message, done func(error), wait bool) error {
	records, err := w.encode(ctx, []Message{m})
	if err == nil {
		err = w.buffer.reserve(ctx, &records[0], wait)
	}
	if err == nil {
		err = w.buffer.add(&records[0], done, w.layout.Load())
	}
	if err != nil {
		return w.reject(1, err)
	}
	return nil
}

// Flush waits until the asynchronous messages that were passed before it have had their results. It returns the first
// failure of an asynchronous message since the last call of [Writer.Resume], so nil means that they are all durable. If ctx
// ends first, Flush returns ctx.Err(), and the messages stay in the buffer. The error never matches [ErrNotWritten].
func (w *Writer) Flush(ctx context.Context) error {
	if err := w.buffer.awaitAll(ctx); err != nil {
		return err
	}
	return w.errorOf(w.buffer.summary())
}

// Resume accepts messages for the stopped groups again, and clears the error of [Writer.Flush]. Call Flush first, and
// afterwards continue each group with its first message that has failed.
func (w *Writer) Resume() { w.buffer.resume() }

// reportAsync gives asynchronous messages their results.
func (w *Writer) reportAsync(entries []*entry, outcomes []outcome) {
	w.counters.add(outcomes)
	logged := false
	for i, o := range outcomes {
		err := w.errorOf(o)
		if err != nil && !logged && !entries[i].doomed {
			logged = true
			w.log.LogAttrs(context.Background(), slog.LevelWarn, "asynchronous messages have failed", slog.Any("error", err))
		}
		if done := entries[i].done; done != nil {
			w.results.run(done, err)
		}
	}
}

// backlogOf returns the ID of the backlog for a message whose group has none.
func backlogOf(layout *partition.Map, group string) int64 {
	if group == "" {
		return ungrouped
	}
	id, _ := layout.ForGroup(group) // Any backlog is correct.
	return id
}

package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/consumer"
)

const (
	// returnTimeout bounds the return of messages whose client has disconnected.
	returnTimeout = 5 * time.Second
	// moveRoundTimeout bounds one round of a move task. Moves that have started continue after it.
	moveRoundTimeout = time.Minute
)

// Receive leases messages. The caller passes them to Consumer.Free once it has encoded them.
func (b *Broker) Receive(ctx context.Context, q *Queue, r consumer.ReceiveRequest) ([]consumer.Received, error) {
	o := b.receive(ctx, q, r)
	emptyShortPoll := r.Wait <= 0 && o.err == nil && len(o.received) == 0
	if emptyShortPoll && b.published.any() && b.awaitDeliveries(ctx, q) {
		o = b.receive(ctx, q, r)
	}
	return o.received, o.err
}

// Delete deletes messages, and returns one error for each handle.
func (b *Broker) Delete(ctx context.Context, q *Queue, handles []string) []error {
	if len(handles) == 0 {
		return nil
	}
	return b.dispatchBatch(ctx, q, &operation{kind: opDelete, handles: handles}).errs
}

// ChangeVisibility changes visibility timeouts, and returns one error for each change.
func (b *Broker) ChangeVisibility(ctx context.Context, q *Queue, changes []consumer.VisibilityChange) []error {
	if len(changes) == 0 {
		return nil
	}
	return b.dispatchBatch(ctx, q, &operation{kind: opVisibility, changes: changes}).errs
}

// Return makes messages visible again after their client has disconnected. seen means that the
// client may have seen them, in this response or an earlier one; otherwise the receive is not
// counted. It runs even if ctx is already canceled.
func (b *Broker) Return(ctx context.Context, q *Queue, received []consumer.Received, seen bool) {
	if len(received) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), returnTimeout)
	defer cancel()
	handles := make([]string, len(received))
	for i := range received {
		handles[i] = received[i].Handle
	}
	b.returned.Add(float64(len(handles)))
	o := b.dispatchBatch(ctx, q, &operation{kind: opReturn, handles: handles, seen: seen})
	if err := errors.Join(o.errs...); err != nil {
		// The messages become visible when their visibility timeout expires.
		b.opts.Logger.LogAttrs(ctx, slog.LevelDebug, "cannot return undelivered messages",
			slog.String("queue", q.Name), slog.Any("error", err))
	}
}

// Purge deletes all messages, or fails with ErrPurged.
func (b *Broker) Purge(ctx context.Context, q *Queue) error {
	return b.dispatch(ctx, q, &operation{kind: opPurge}).err
}

// Counts returns the numbers of messages. Unlike Depth, it may open the queue.
func (b *Broker) Counts(ctx context.Context, q *Queue) (consumer.Counts, error) {
	shards := eachShard(q, func(s *Queue) outcome { return b.dispatch(ctx, s, &operation{kind: opCounts}) })
	d, err := total(shards)
	return d.Counts, err
}

// Move moves up to most visible messages to a queue or, without a destination, back to their sources.
func (b *Broker) Move(ctx context.Context, source, destination string, most int) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, moveRoundTimeout)
	defer cancel()
	q, err := b.Lookup(ctx, source)
	if err != nil {
		return 0, err
	}
	target := consumer.TargetSources
	if destination != "" {
		target = consumer.TargetOf(destination)
	}
	o := b.moveShards(ctx, q, &operation{kind: opMove, target: target, most: most})
	if o.err != nil {
		return o.moved, fmt.Errorf("moving messages of %s: %w", source, o.err)
	}
	return o.moved, nil
}

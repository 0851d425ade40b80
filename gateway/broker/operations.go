package broker

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"sqsgate/consumer"
)

// returnTimeout limits the call that makes received messages visible again after their client has disconnected.
const returnTimeout = 5 * time.Second

// Receive returns messages and starts their visibility timeouts. The caller passes them to
// Consumer.Free once it has encoded them.
func (b *Broker) Receive(ctx context.Context, q *Queue, r consumer.ReceiveRequest) ([]consumer.Received, error) {
	// DecodeBodies may have to undo the receive of any message but the first. That must happen before its visibility
	// timeout ends, or the message can be dead-lettered although no client has seen it. Without a dead-letter queue, the
	// limit would do more harm than a receive count that is too high: a message that is not deleted would hide all others.
	if q.decodesBodies && q.spec.Settings.MaxReceiveCount > 0 && r.Visibility < returnTimeout {
		r.Max = 1
	}

	o := b.receive(ctx, q, r)
	emptyShortPoll := r.Wait <= 0 && o.err == nil && len(o.received) == 0
	if emptyShortPoll && b.published.any() && b.awaitDeliveries(ctx, q) {
		o = b.receive(ctx, q, r)
	}
	return o.received, o.err
}

// ownerRequest returns the receive request for the gateway that owns the queue or shard. A request on behalf of a long
// poll always gets a nonzero wait time. With zero it would count as a short poll, which blocks until recently sent
// messages have been read, even though another shard may have messages ready.
func (op *operation) ownerRequest() consumer.ReceiveRequest {
	r := op.receive
	if op.longPoll {
		r.Wait = max(r.Wait, time.Nanosecond)
	}
	return r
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

// Return makes messages visible again after their client has disconnected, even if ctx is canceled. Pass seen=true if
// the response may have reached the client. Otherwise the receive is not added to the messages' receive counts.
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
		// Logging is enough, because the messages still become visible when their visibility timeout expires.
		b.opts.Logger.LogAttrs(ctx, slog.LevelDebug, "cannot return undelivered messages",
			slog.String("queue", q.Name), slog.Any("error", err))
	}
}

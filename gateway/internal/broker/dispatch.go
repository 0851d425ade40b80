package broker

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/internal/tracing"
)

// kind is what an operation does. The numbers are part of the peer protocol.
type kind uint8

const (
	opReceive kind = iota + 1
	opDelete
	opVisibility
	opReturn
	opPurge
	opCounts
	opSend // FIFO queues only
	opMove
	opCatalog // read the catalog up to a position
	opHandOff // close the queue, because another gateway now owns it
	opPeek
	opDepth  // see forward.Operation.Depth
	opReport // on the subscriptions of an SNS topic; from protocol 4 on
	opWatch  // wait until a shard has messages
	opRepeat // return what a shard has leased for an attempt ID
	opEdit   // delete, move or release selected messages
)

func (k kind) String() string {
	return [...]string{"", "receive", "delete", "visibility", "return", "purge", "counts", "send", "move", "catalog", "release", "peek", "depth", "report", "watch", "repeat", "edit"}[k]
}

// operation is one request to the shared consumer of a queue. kind determines which fields apply.
type operation struct {
	kind         kind
	receive      consumer.ReceiveRequest
	handles      []string
	changes      []consumer.VisibilityChange
	seen         bool // see Return
	messages     []codec.Message
	requestBytes int               // see Send
	target       uint64            // of a move, or the subscription of a report
	published    []forward.Written // the sender's recent publications, for a report
	most         int
	peek         *forward.Peek
	edit         *forward.Edit
	// longPoll marks a receive that is part of a long poll, even if it does not wait at the owner.
	longPoll bool
	// relayed means that a third gateway has relayed the operation.
	relayed bool
	// repeated means that an earlier attempt may have taken effect.
	repeated bool
}

// outcome is the result of an operation. Errors of single entries are in errs or in sent.
type outcome struct {
	received []consumer.Received
	errs     []error
	sent     []Sent
	depth    consumer.Depth // opCounts sets only its Counts
	moved    int
	peeked   *Page
	report   *topics.Report
	err      error
	catalog  int64 // see forward.Outcome
}

// gone reports whether an operation found its queue gone.
func (o *outcome) gone() bool {
	return IsGone(o.err) || slices.ContainsFunc(o.errs, IsGone) || slices.ContainsFunc(o.sent, func(m Sent) bool { return IsGone(m.Err) })
}

// trace ends the wait for an operation, with the first error of its outcome.
func (o *outcome) trace(wait *tracing.Timer, component, operation string) {
	if wait.Request == nil {
		return
	}
	err := cmp.Or(o.err, cmp.Or(o.errs...))
	for i := range o.sent {
		err = cmp.Or(err, o.sent[i].Err)
	}
	wait.End(component, operation, err)
}

// perform runs an operation in this process.
func (b *Broker) perform(ctx context.Context, q *Queue, op *operation) (o outcome) {
	c, wait := b.Consumer, b.opts.Tracer.StartWait(ctx)
	switch op.kind {
	case opReceive:
		op.receive.FirstAttempt = !op.repeated && strings.HasPrefix(op.receive.AttemptID, internalAttempt)
		o.received, o.err = c.Queue(q.spec).Receive(ctx, op.receive)
	case opRepeat:
		o.received, o.err = c.Queue(q.spec).Repeat(ctx, op.receive)
	case opWatch:
		o.err = c.Queue(q.spec).Watch(ctx, op.receive.Wait)
	case opDelete:
		o.errs = c.Queue(q.spec).Delete(ctx, op.handles)
	case opVisibility:
		for i := range op.changes {
			op.changes[i].Repeated = op.repeated
		}
		o.errs = c.Queue(q.spec).ChangeVisibility(ctx, op.changes)
	case opReturn:
		if op.repeated && !op.seen {
			return outcome{err: consumer.ErrInDoubt} // after an undone receive, the next receive reuses the handle
		}
		o.errs = c.Queue(q.spec).Return(ctx, op.handles, op.seen)
	case opPurge:
		o.err = b.purge(ctx, q, op.repeated)
	case opCounts:
		o.depth.Counts, o.err = c.Counts(ctx, q.spec)
	case opDepth:
		o.depth, o.err = c.Depth(ctx, q.spec)
	case opSend:
		return outcome{sent: b.sendFIFO(ctx, q, op.messages, op.requestBytes)} // sendFIFO traces its own waits.
	case opMove:
		if op.repeated {
			return outcome{err: consumer.ErrInDoubt} // the task must learn that its count may be too low
		}
		o.moved, o.err = c.Queue(q.spec).MoveOut(ctx, op.target, op.most)
	case opPeek:
		o.peeked, o.err = b.peek(ctx, q, op.peek)
	case opEdit:
		o.moved, o.err = b.edit(ctx, q, op.edit)
	case opReport:
		o.report = b.Topics.Report(ctx, q.Name, op.target, offsets(op.published, b.published.of(q.Name)))
	case opCatalog, opHandOff: // see ServePeer
	}
	o.trace(&wait, "consumer", op.kind.String())
	return o
}

// purge purges a queue unless it is in its cooldown. A retry ignores the cooldown, which its first
// attempt may have started. The owner of the first shard keeps the cooldown, and purges the others.
func (b *Broker) purge(ctx context.Context, q *Queue, repeated bool) error {
	if q.spec.Shard > 0 {
		return b.Consumer.Queue(q.spec).Purge(ctx)
	}
	if !b.purged.mark(q.Name) && !repeated {
		return ErrPurged
	}
	err := b.purgeShards(ctx, q)
	if err != nil {
		b.purged.clear(q.Name)
	}
	return err
}

// dispatch runs an operation at the gateway that owns the queue, or the shard that q is.
func (b *Broker) dispatch(ctx context.Context, q *Queue, op *operation) outcome {
	if b.Homes == nil {
		return b.perform(ctx, q, op)
	}
	return b.dispatchToOwner(ctx, q, op)
}

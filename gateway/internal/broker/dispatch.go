package broker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/internal/tracing"
	"sqsgate/internal/writes"
	"sqsgate/partition"
)

// operation is one request to the owner of a queue. kind determines which fields apply.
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
	offsets      []forward.Offsets // for a purge or a count; without them, the owner describes the topic
	below, whole bool              // see forward.Operation
	noWait       bool              // see forward.Operation
	backlog      bool              // see forward.Operation
	// writeOptions applies to the messages.
	writeOptions partition.WriteOptions
	// stamp is set if another gateway has sent the operation with one.
	stamp *forward.Stamp
	// longPoll marks a receive that is part of a long poll, even if it does not wait at the owner.
	longPoll bool
	// relayed means that a third gateway has relayed the operation.
	relayed bool
	// repeated means that an earlier attempt may have taken effect.
	repeated bool
}

// sends reports whether the entries of the operation are messages, whose results are in outcome.sent.
func (op *operation) sends() bool { return op.kind.describe().arguments == messageBatch }

// outcome is the result of an operation. Errors of single entries are in errs or in sent.
type outcome struct {
	received []consumer.Received
	errs     []error
	sent     []Sent
	depth    consumer.Depth // opCounts sets only its Counts
	moved    int
	peeked   *Page
	report   *topics.Report
	writes   *writes.Report // comes with the depth from an owner that knows of it
	pending  bool           // see forward.Outcome
	err      error
	catalog  int64  // see forward.Outcome
	term     uint64 // see forward.Outcome

	throttledAgo  time.Duration // see forward.Outcome
	byMessageRate bool          // see forward.Outcome
}

// gone reports whether an operation found its queue gone.
func (o *outcome) gone() bool {
	if IsGone(o.err) || slices.ContainsFunc(o.errs, IsGone) {
		return true
	}
	return slices.ContainsFunc(o.sent, func(m Sent) bool { return IsGone(m.Err) })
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

// dispatch runs an operation at the gateway that owns the queue, or the shard that q is.
func (b *Broker) dispatch(ctx context.Context, q *Queue, op *operation) outcome {
	q, err := b.withFirstPeriod(ctx, q, op)
	if err != nil {
		return op.failed(err)
	}

	if b.Homes == nil {
		return b.perform(ctx, q, op)
	}
	return b.dispatchToOwner(ctx, q, op)
}

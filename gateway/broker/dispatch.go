package broker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/tracing"
	"sqsgate/partition"
	"sqsgate/partition/writes"
)

// operation is one request to the gateway that owns a queue. Its kind determines which fields apply.
type operation struct {
	kind         kind
	receive      consumer.ReceiveRequest
	handles      []string
	changes      []consumer.VisibilityChange
	seen         bool // the client may have seen the messages; see Broker.Return
	messages     []codec.Message
	requestBytes int               // size of the request buffer; see Broker.Send
	target       uint64            // destination of opMove, or the subscription of opReport
	published    []forward.Written // for opReport: the SNS messages whose delivery to wait for or to report on
	only         uint64            // for opReport without a target: the subscription to report on; 0 = all
	maxMessages  int
	peek         *forward.Peek
	edit         *forward.Edit
	offsets      []forward.Offsets // for a purge, count or move; a purge or count fetches them if nil

	// belowEnds makes opCounts ignore the messages at or beyond the end offsets in operation.offsets. opMove always
	// ignores them.
	belowEnds bool
	// allPartitions makes opCounts fail if operation.offsets lacks one of the shard's partitions.
	allPartitions bool
	// backlog modifies opWatch, which waits for a shard to have messages: the wait also ends once the shard has read its
	// backlog. With no wait time, it instead tells the shard that the client of a short poll has disconnected.
	backlog bool
	// writeOptions applies to the messages.
	writeOptions partition.WriteOptions
	// stamp is the fencing token of a forwarded operation. It lets the receiving gateway reject an attempt that arrives
	// after its retry (see stamps.go).
	stamp *forward.Stamp
	// restore is the forward.Operation.Restore of a forwarded operation.
	restore *uint64
	// longPoll marks a receive that is part of a client's long poll, even if this particular request has no wait time.
	longPoll bool
	// relayed means that the sender asked this gateway to pass the operation on to the gateway that owns the queue.
	relayed bool
	// repeated means that an earlier attempt may have taken effect.
	repeated bool
}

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
	writes   *writes.Report // the owner's send statistics for opDepth
	err      error

	// pending means that the request is worth repeating. For opReport, some SNS messages are still undelivered. For an
	// empty short poll or an opWatch, another receive may find a message.
	pending bool
	// catalog is set if the responding gateway found the queue deleted. It is that gateway's offset in the catalog's log,
	// which the sender then catches up with.
	catalog int64
	// term is set if the attempt was rejected as stale. It is the one that the retry must carry (see stamps.go).
	term uint64

	// throttledAgo is how long ago the responding gateway's sends to the topic were last throttled, or 0. Only opDepth sets it.
	throttledAgo time.Duration
	// byMessageRate means that the last throttling came from the limit on messages per second, not bytes per
	// second.
	byMessageRate bool
}

// gone reports whether the operation, or one of its entries, failed because the queue's topic or consumer is missing.
func (o *outcome) gone() bool {
	if IsGone(o.err) || slices.ContainsFunc(o.errs, IsGone) {
		return true
	}
	return slices.ContainsFunc(o.sent, func(m Sent) bool { return IsGone(m.Err) })
}

// trace records the operation's duration and first error in the request's trace.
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

// dispatch runs an operation at the gateway that owns q, which is a queue or one of its shards.
func (b *Broker) dispatch(ctx context.Context, q *Queue, op *operation) outcome {
	if !b.Homes.Coordinated() { // the owner cannot change, so there is nothing to route or to retry
		return b.perform(ctx, q, op)
	}
	return b.dispatchToOwner(ctx, q, op)
}

package broker

import (
	"context"
	"errors"
	"strings"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/gateway/operator"
)

// perform runs an operation in this process.
func (b *Broker) perform(ctx context.Context, q *Queue, op *operation) outcome {
	if op.stamp != nil {
		return b.performStamped(ctx, q, op)
	}
	return b.run(ctx, q, op)
}

// run executes an operation, unless it is a retry that is unsafe to repeat.
func (b *Broker) run(ctx context.Context, q *Queue, op *operation) outcome {
	described := op.kind.describe()
	if described.retry.rejects(op) {
		return outcome{err: consumer.ErrInDoubt}
	}
	if described.tracesItself {
		return described.run(b, ctx, q, *op)
	}
	wait := b.opts.Tracer.StartWait(ctx)
	o := described.run(b, ctx, q, *op)
	o.trace(&wait, "consumer", described.name)
	return o
}

func (b *Broker) runReceive(ctx context.Context, q *Queue, op operation) outcome {
	op.receive.FirstAttempt = !op.repeated && strings.HasPrefix(op.receive.AttemptID, internalAttempt)
	request := op.ownerRequest()
	queue := b.Consumer.Queue(q.spec)

	var o outcome
	o.received, o.err = queue.Receive(ctx, request)

	emptyShortPoll := request.Wait <= 0 && o.err == nil && len(o.received) == 0
	if emptyShortPoll && q.spec.Shards > 1 {
		o.pending, o.err = queue.WatchBacklog(ctx, 0)
	} else if q.spec.Shards > 1 && errors.Is(o.err, consumer.ErrBroken) {
		o.pending, _ = queue.WatchBacklog(ctx, 0) // The shard may be about to recover. The receive's error is the one to report.
	}
	return o
}

func (b *Broker) runRepeat(ctx context.Context, q *Queue, op operation) outcome {
	received, err := b.Consumer.Queue(q.spec).Repeat(ctx, op.receive)
	return outcome{received: received, err: err}
}

func (b *Broker) runWatch(ctx context.Context, q *Queue, op operation) outcome {
	queue := b.Consumer.Queue(q.spec)
	if !op.backlog {
		return outcome{err: queue.Watch(ctx, op.receive.Wait)}
	}

	if op.receive.Wait <= 0 {
		queue.AbandonBacklog()
		return outcome{}
	}

	pending, err := queue.WatchBacklog(ctx, op.receive.Wait)
	return outcome{pending: pending, err: err}
}

func (b *Broker) runDelete(ctx context.Context, q *Queue, op operation) outcome {
	return outcome{errs: b.Consumer.Queue(q.spec).Delete(ctx, op.handles)}
}

func (b *Broker) runVisibility(ctx context.Context, q *Queue, op operation) outcome {
	for i := range op.changes {
		op.changes[i].Repeated = op.repeated
	}
	return outcome{errs: b.Consumer.Queue(q.spec).ChangeVisibility(ctx, op.changes)}
}

func (b *Broker) runReturn(ctx context.Context, q *Queue, op operation) outcome {
	return outcome{errs: b.Consumer.Queue(q.spec).Return(ctx, op.handles, op.seen)}
}

// runPurge purges a queue, unless it was purged within PurgeCooldown. A retry skips that check, because its own first
// attempt may have started the cooldown. The gateway that owns the first shard tracks the cooldown for the whole queue.
func (b *Broker) runPurge(ctx context.Context, q *Queue, op operation) outcome {
	if q.spec.Shard > 0 {
		return outcome{err: b.purgeShard(ctx, q, op.offsets)}
	}
	if !b.purged.mark(q.Name) && !op.repeated {
		return outcome{err: ErrPurged}
	}
	err := b.purgeShards(ctx, q, op.offsets)
	if err != nil {
		b.purged.clear(q.Name)
	}
	return outcome{err: err}
}

func (b *Broker) runCounts(ctx context.Context, q *Queue, op operation) outcome {
	if op.belowEnds {
		counts, err := b.Consumer.Queue(q.spec).CountBelow(ctx, consumerOffsets(q, op.offsets), op.allPartitions)
		return outcome{depth: consumer.Depth{Counts: counts}, err: err}
	}

	// An autoscaler needs the exact counts of a queue, but one that was never loaded has no workers yet.
	spec := q.spec
	if spec.MayBeForeign && !b.Consumer.Open(spec) && sparesReads(b, &q.Queue, &spec) && b.Catalog.IsUntouched(ctx, &q.Queue) {
		spareReads(b, &q.Queue, &spec)
	}
	counts, err := b.Consumer.CountsAt(ctx, spec, consumerOffsets(q, op.offsets))
	return outcome{depth: consumer.Depth{Counts: counts}, err: err}
}

func (b *Broker) runDepth(ctx context.Context, q *Queue, _ operation) outcome {
	depth, err := depthHere(ctx, b, &q.Queue, q.spec)
	o := outcome{depth: depth, writes: new(b.OwnWrites(&q.Queue)), err: err}

	if at, byMessageRate := b.lastThrottledHere(q.Topic); !at.IsZero() {
		o.throttledAgo = max(time.Since(at), time.Nanosecond)
		o.byMessageRate = byMessageRate
	}
	return o
}

func (b *Broker) runSend(ctx context.Context, q *Queue, op operation) outcome {
	return outcome{sent: b.sendFIFO(ctx, q, op.messages, op.requestBytes, op.writeOptions)}
}

func (b *Broker) runMove(ctx context.Context, q *Queue, op operation) outcome {
	moved, err := b.Consumer.Queue(q.spec).MoveBelow(ctx, op.target, op.maxMessages, consumerOffsets(q, op.offsets))
	return outcome{moved: moved, err: err}
}

func (b *Broker) runReleaseRejected(ctx context.Context, q *Queue, _ operation) outcome {
	return outcome{err: b.Consumer.Queue(q.spec).ReleaseRejected(ctx)}
}

func (b *Broker) runPeek(ctx context.Context, q *Queue, op operation) outcome {
	page, err := b.peek(ctx, q, op.peek)
	return outcome{peeked: page, err: err}
}

func (b *Broker) runEdit(ctx context.Context, q *Queue, op operation) outcome {
	action, _ := operator.Find(op.edit.Action) // Edit or validEdit has checked the name.
	picks := make([]lease.Pick, len(op.edit.Picks))
	for i, p := range op.edit.Picks {
		picks[i] = lease.Pick(p)
	}
	changed, err := b.Consumer.Queue(q.spec).Edit(ctx, action.Input, op.edit.Partition, picks)
	return outcome{moved: changed, err: err}
}

func (b *Broker) runReport(ctx context.Context, q *Queue, op operation) outcome {
	if op.target == 0 {
		report := b.Topics.Report(ctx, q.Name, op.only)
		if len(op.published) > 0 {
			report.Progress = b.Topics.Progress(ctx, q.Name, op.only)
		}
		return outcome{report: report}
	}
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	published := offsets(op.published, b.published.of(q.asSNSTopic()))
	report := b.Topics.Await(ctx, q.Name, op.target, published)
	return outcome{report: report, pending: ctx.Err() != nil}
}

package broker

import (
	"context"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
)

// opens reports whether the operation starts consuming the queue's topic even if the YDB consumer might belong to
// another application.
func (op *operation) opens() bool {
	switch op.kind.describe().opens {
	case opensAlways:
		return true
	case opensIfBelowEnds:
		return op.belowEnds
	case opensNever:
	}
	return false
}

// withFirstPeriod keeps the default MessageRetentionPeriod from expiring old messages when an operation first consumes
// an existing topic. It applies the period from the configuration file, and returns the updated queue or shard. If the
// queue still has no chosen period, it may return ErrPeriodRequired.
//
// Both the client's gateway and the queue owner call it, because their configuration files may differ.
func (b *Broker) withFirstPeriod(ctx context.Context, q *Queue, op *operation) (*Queue, error) {
	mayBeOnlyFound := q.spec.MayBeForeign && q.Attributes[api.AttrRetention] == ""
	if !mayBeOnlyFound || !op.opens() {
		return q, nil
	}
	if b.opts.BeforeOpening == nil {
		return q, b.admitLoad(ctx, q, op)
	}

	chosen, err := b.opts.BeforeOpening(ctx, &q.Queue)
	if err != nil {
		return nil, err
	}
	if !chosen {
		return q, b.admitLoad(ctx, q, op)
	}

	now, err := b.Lookup(ctx, q.Name)
	if err != nil {
		return nil, err
	}
	if now.Incarnation != q.Incarnation {
		return nil, consumer.ErrQueueGone
	}
	return now.Shards()[q.spec.Shard], nil
}

// specForInspection returns the settings with which to count or search a queue's messages.
//
// They differ from the stored settings only for a queue on an existing topic that has no chosen MessageRetentionPeriod and
// has never been loaded. It expires nothing yet, so they include messages of any age.
func (b *Broker) specForInspection(ctx context.Context, q *catalog.Queue, spec consumer.Spec) consumer.Spec {
	if !spec.MayBeForeign || !q.LacksChosenPeriod() || b.Catalog.TopicIsYoungerThan(q, spec.Settings.Retention) {
		return spec
	}
	if isUsed := b.IsOpen(q) || b.queues.firstLoadOf(q).allowed.Load(); isUsed {
		return spec
	}
	if neverLoaded, _ := b.Catalog.CheckNeverLoaded(ctx, q); neverLoaded { // It is false after an error.
		spec.Settings.Retention = unlimitedRetention
	}
	return spec
}

// failed returns the outcome of an operation that was not run.
func (op *operation) failed(err error) outcome {
	o := outcome{err: err}
	for range len(op.handles) + len(op.changes) {
		o.errs = append(o.errs, err)
	}
	for range op.messages {
		o.sent = append(o.sent, Sent{Err: err})
	}
	return o
}

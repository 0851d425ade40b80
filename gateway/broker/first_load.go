package broker

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
)

// Loading a queue expires the messages that are older than its MessageRetentionPeriod. This file keeps the default
// period from expiring the backlog of an existing topic.

// ErrPeriodRequired rejects an operation that would load a queue for the first time, and so expire old messages of an
// existing topic by the default MessageRetentionPeriod.
var ErrPeriodRequired = api.Errorf(api.UnsupportedOperation,
	"The queue's topic has unread messages that are older than four days, the default MessageRetentionPeriod, and this request would expire them. "+
		"Set MessageRetentionPeriod with SetQueueAttributes first: up to 1209600 (14 days) to keep them, or 345600 to let them expire. "+
		"A standard queue's dead-letter queue needs at least as long a period, because dead letters keep their age.")

const (
	// rejectionTime is how long ErrPeriodRequired is repeated without another search. Workers retry at once, and a search
	// reads a block of each partition.
	rejectionTime = 10 * time.Second
	// unlimitedRetention makes a search find messages of any age.
	unlimitedRetention = 100 * 365 * 24 * time.Hour
)

// firstLoad is what this gateway knows about whether a queue without a chosen MessageRetentionPeriod may be loaded.
type firstLoad struct {
	incarnation uint64
	allowed     atomic.Bool

	turn       *semaphore.Weighted // lets one request at a time search, and guards rejectedAt
	rejectedAt time.Time
}

// admitLoad returns ErrPeriodRequired if loading q would expire the backlog of an existing topic by a period that nobody
// has chosen. Once it has admitted a queue, it does no I/O for that queue. A purge is always admitted, because it is an
// order to delete that backlog.
func (b *Broker) admitLoad(ctx context.Context, q *Queue, op *operation) error {
	if !q.LacksChosenPeriod() {
		return nil
	}
	load := b.queues.firstLoadOf(&q.Queue)
	if load.allowed.Load() {
		return nil
	}

	if err := load.turn.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("%w: %w", catalog.ErrUnavailable, err)
	}
	defer load.turn.Release(1)

	if load.allowed.Load() {
		return nil
	}
	if op.kind == opPurge {
		load.rejectedAt = time.Time{}
		return nil
	}
	if time.Since(load.rejectedAt) >= rejectionTime {
		expires, err := b.loadExpiresBacklog(ctx, &q.Queue)
		if err != nil {
			return searchFailure(err)
		}
		if !expires {
			load.allowed.Store(true)
			return nil
		}
		load.rejectedAt = time.Now()
	}
	return b.requirePeriod(ctx, &q.Queue)
}

// loadExpiresBacklog reports whether q was never loaded, and has an unread message that its period would expire.
func (b *Broker) loadExpiresBacklog(ctx context.Context, q *catalog.Queue) (bool, error) {
	period := time.Duration(api.QueueInt(q.Attributes, api.AttrRetention)) * time.Second
	if b.IsOpen(q) || b.Catalog.TopicIsYoungerThan(q, period) {
		return false, nil
	}
	if neverLoaded, err := b.Catalog.CheckNeverLoaded(ctx, q); !neverLoaded {
		return false, err
	}
	if _, err := b.Catalog.AwaitClock(ctx); err != nil {
		return false, err
	}

	limit := time.UnixMilli(q.Restores.ExpiredUpTo(b.Clock.Server().UnixMilli(), period.Milliseconds()))
	sent, err := searchShards(b.QueueOf(q), func(spec consumer.Spec) (time.Time, error) {
		spec.Settings.Retention = unlimitedRetention
		return b.Consumer.SentBefore(ctx, spec, limit, false)
	})
	return !sent.IsZero(), err
}

// searchFailure returns the error for an operation whose queue could not be searched for old messages.
func searchFailure(cause error) error {
	if IsGone(cause) || ydb.Missing(cause) {
		return consumer.ErrQueueGone
	}
	return fmt.Errorf("%w: looking for messages that are older than the default %s: %w", catalog.ErrUnavailable, api.AttrRetention, cause)
}

// requirePeriod returns ErrPeriodRequired, unless another gateway has just set the MessageRetentionPeriod of q. The
// queue may then be loaded with the outdated period, because the consumer confirms a period before it expires messages.
func (b *Broker) requirePeriod(ctx context.Context, q *catalog.Queue) error {
	if err := b.Catalog.Retentions().CatchUp(ctx); err != nil {
		return fmt.Errorf("%w: %w", catalog.ErrUnavailable, err)
	}

	now, found := b.Catalog.Cached(q.Name)
	switch {
	case !found || now.Incarnation != q.Incarnation:
		return consumer.ErrQueueGone
	case now.LacksChosenPeriod():
		return ErrPeriodRequired
	}
	return nil
}

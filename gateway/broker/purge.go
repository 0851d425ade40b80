package broker

import (
	"cmp"
	"context"

	"sqsgate/gateway/broker/forward"
)

// Purge deletes all messages, or fails with ErrPurged. It determines the end offsets before it forwards the purge,
// so even a delayed attempt cannot delete a message that is sent after the call has returned.
func (b *Broker) Purge(ctx context.Context, q *Queue) error {
	b.AwaitPublications(ctx, q)
	return b.withOffsets(ctx, q, func(described []forward.Offsets) error {
		return b.dispatch(ctx, q, &operation{kind: opPurge, offsets: described}).err
	})
}

// purgeShards purges all shards. It runs at the gateway that owns the first shard, because that gateway tracks the
// purge cooldown and must cancel it if any shard fails.
func (b *Broker) purgeShards(ctx context.Context, first *Queue, described []forward.Offsets) error {
	errs := first.eachShard(func(q *Queue) error {
		if q == first {
			return b.purgeShard(ctx, q, described)
		}
		return b.dispatch(ctx, q, &operation{kind: opPurge, offsets: offsetsOf(q, described)}).err
	})
	return cmp.Or(errs...)
}

// purgeShard purges a shard that this gateway owns.
func (b *Broker) purgeShard(ctx context.Context, q *Queue, described []forward.Offsets) error {
	return b.Consumer.Queue(q.spec).PurgeTo(ctx, consumerOffsets(q, described))
}

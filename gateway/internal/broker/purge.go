package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/forward"
	"sqsgate/internal/retry"
)

// purgeAttempts bounds how often a purge describes the topic.
const purgeAttempts = 8

// Purge deletes all messages, or fails with ErrPurged. This gateway reads the end offsets, so no attempt
// can delete a message that is sent after the call has returned.
func (b *Broker) Purge(ctx context.Context, q *Queue) error {
	b.AwaitPublications(ctx, q)
	backoff := retry.Backoff{First: 50 * time.Millisecond, Last: 2 * time.Second}
	for attempt := 0; ; attempt++ {
		described, err := b.describe(ctx, q)
		if IsGone(err) {
			return err
		}
		if err == nil {
			err = b.dispatch(ctx, q, &operation{kind: opPurge, offsets: described}).err
			if !errors.Is(err, consumer.ErrNoPartition) {
				return err
			}
			err = fmt.Errorf("%w: %w", consumer.ErrUnavailable, err)
		}
		if attempt+1 == purgeAttempts || !backoff.Wait(ctx, attempt) {
			return err
		}
	}
}

// purgeShards purges the whole queue at the owner of its first shard. Only that gateway learns the result
// in time to keep the cooldown exact.
func (b *Broker) purgeShards(ctx context.Context, first *Queue, described []forward.Offsets) error {
	errs := eachShard(first, func(q *Queue) error {
		if q == first {
			return b.purgeShard(ctx, q, described)
		}
		return b.dispatch(ctx, q, &operation{kind: opPurge, offsets: offsetsOf(q, described)}).err
	})
	return cmp.Or(errs...)
}

// purgeShard purges a shard that this gateway owns. Gateways of protocol 4 send no offsets.
func (b *Broker) purgeShard(ctx context.Context, q *Queue, described []forward.Offsets) error {
	return b.Consumer.Queue(q.spec).PurgeTo(ctx, consumerOffsets(q, described))
}

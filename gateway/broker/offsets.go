package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/retry"
)

// describeAttempts limits how many times withOffsets fetches the partition offsets.
const describeAttempts = 8

// withOffsets fetches the queue's partition offsets and passes them to the callback. It retries if fetching fails, or
// if the callback returns consumer.ErrNoPartition, which means that the offsets are outdated.
func (b *Broker) withOffsets(ctx context.Context, q *Queue, use func([]forward.Offsets) error) error {
	backoff := retry.Backoff{First: 50 * time.Millisecond, Last: 2 * time.Second}
	for attempt := 0; ; attempt++ {
		described, err := b.describe(ctx, q)
		if IsGone(err) {
			return err
		}
		if err == nil {
			err = use(described)
			if !errors.Is(err, consumer.ErrNoPartition) {
				return err
			}
			err = fmt.Errorf("%w: %w", consumer.ErrUnavailable, err)
		}
		if attempt+1 == describeAttempts || !backoff.Wait(ctx, attempt) {
			return err
		}
	}
}

// describe returns the offsets of the partitions of all shards.
func (b *Broker) describe(ctx context.Context, q *Queue) (described []forward.Offsets, err error) {
	byShard, err := b.Consumer.Offsets(ctx, q.spec)
	for shard, partitions := range byShard {
		for _, p := range partitions {
			described = append(described, forward.Offsets{Shard: shard, Partition: p.Partition, Start: p.Start, End: p.End, Committed: p.Committed})
		}
	}
	return described, err
}

func offsetsOf(shard *Queue, described []forward.Offsets) (own []forward.Offsets) {
	for _, p := range described {
		if p.Shard == shard.spec.Shard {
			own = append(own, p)
		}
	}
	return own
}

// consumerOffsets returns the offsets that belong to a shard, converted for package consumer.
func consumerOffsets(shard *Queue, described []forward.Offsets) (own []consumer.Offsets) {
	for _, p := range offsetsOf(shard, described) {
		own = append(own, consumer.Offsets{Partition: p.Partition, Start: p.Start, End: p.End, Committed: p.Committed})
	}
	return own
}

// Written returns how many messages have been written to the partitions of a queue's topic. It does not load the queue.
func (b *Broker) Written(ctx context.Context, q *Queue) (written int64, err error) {
	err = b.withOffsets(ctx, q, func(described []forward.Offsets) error {
		for _, p := range described {
			written += p.End
		}
		return nil
	})
	return written, err
}

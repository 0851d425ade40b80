package consumer_test

import (
	"context"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/retry"
)

// startMove makes the calls of a new move task, until one of its rounds has moved a message or failed. It returns 0 if no
// message is visible, or if none becomes movable within five seconds.
func startMove(ctx context.Context, c *consumer.Consumer, q *consumer.Queue, target uint64, maxMessages int) (int, error) {
	shards, err := c.Offsets(ctx, q.Spec())
	if err != nil {
		return 0, err
	}
	ends := shards[q.Spec().Shard]
	if _, err := q.CountBelow(ctx, ends, true); err != nil {
		return 0, err
	}

	for range 250 {
		if moved, err := q.MoveBelow(ctx, target, maxMessages, ends); moved > 0 || err != nil {
			return moved, err
		}
		if left, err := q.CountBelow(ctx, ends, false); left.Visible == 0 || err != nil {
			return 0, err
		}
		if !retry.Wait(ctx, 20*time.Millisecond, nil) {
			return 0, ctx.Err()
		}
	}
	return 0, nil
}

package broker

import (
	"context"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/forward"
)

// sharedDescribeTimeout bounds the description that the shards of a count share.
const sharedDescribeTimeout = 2 * time.Second

// Counts returns the numbers of messages. Unlike Depth, it may open the queue.
func (b *Broker) Counts(ctx context.Context, q *Queue) (consumer.Counts, error) {
	b.AwaitPublications(ctx, q)
	return b.counts(ctx, q)
}

func (b *Broker) counts(ctx context.Context, q *Queue) (consumer.Counts, error) {
	var described []forward.Offsets
	if q.sharding != nil {
		describing, cancel := context.WithTimeout(ctx, sharedDescribeTimeout)
		described, _ = b.describe(describing, q) // Otherwise each owner describes the topic, or reports the cause.
		cancel()
	}
	shards := eachShard(q, func(s *Queue) outcome {
		return b.dispatch(ctx, s, &operation{kind: opCounts, offsets: offsetsOf(s, described)})
	})
	d, err := total(shards)
	return d.Counts, err
}

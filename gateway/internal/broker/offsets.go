package broker

import (
	"context"

	"sqsgate/consumer"
	"sqsgate/gateway/forward"
)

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

// offsetsOf returns the offsets that belong to a shard.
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

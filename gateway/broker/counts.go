package broker

import (
	"context"
	"slices"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
)

// sharedDescribeTimeout limits the call that fetches a queue's partition offsets once for all shards, before counting messages.
const sharedDescribeTimeout = 2 * time.Second

// describedOffsets is an immutable snapshot of a queue's partition offsets.
type describedOffsets struct {
	began   time.Time // The offsets include every write that was acknowledged earlier.
	offsets []forward.Offsets
}

// Counts returns a queue's message counts, including messages from other gateways and Topic API writers. Unlike Depth,
// it may start consuming the queue's topic. It avoids that if the YDB consumer might belong to another application.
func (b *Broker) Counts(ctx context.Context, q *Queue) (consumer.Counts, error) {
	b.AwaitPublications(ctx, q)
	if q.sharding == nil {
		return b.countsAt(ctx, q, nil)
	}
	return b.countsAt(ctx, q, b.describeForCount(ctx, q))
}

// RecentCounts is a cheaper Counts for clients that poll. It caches the topic's offsets for the duration recentFor, and
// can miss messages that other gateways or applications wrote in that time. If the queue looks empty, it counts again
// with fresh offsets and with the SNS messages that are owed to it, so that clients do not wrongly conclude that it is drained.
func (b *Broker) RecentCounts(ctx context.Context, q *Queue) (consumer.Counts, error) {
	if offsets, ok := b.reusedOffsets(ctx, q); ok {
		counts, err := b.countsAt(ctx, q, offsets)
		if err != nil || counts != (consumer.Counts{}) {
			return counts, err
		}
	}

	began := time.Now()
	owed := b.OwedTo(ctx, q)
	offsets := b.describeForCount(ctx, q)
	if len(offsets) > 0 {
		q.described.Store(&describedOffsets{began: began, offsets: offsets})
	}
	counts, err := b.countsAt(ctx, q, offsets)
	return owed.AddTo(counts), err
}

// reusedOffsets returns the cached partition offsets, updated with this gateway's later sends and moves. It returns
// false if the cached offsets are too old to update, or lack a new partition that has been written to.
func (b *Broker) reusedOffsets(ctx context.Context, q *Queue) ([]forward.Offsets, bool) {
	last := q.described.Load()
	if last == nil || !b.recent.hasAllSince(last.began) {
		return nil, false
	}

	b.awaitOwnPublications(ctx, q)
	writes := b.recent.of(q.topicKey)
	moved, complete := b.Pool.LaneEnds(q.Topic, last.began)
	for id, end := range moved {
		writes = append(writes, forward.Written{Partition: id, Offset: end - 1})
	}
	offsets, ok := withWrites(last.offsets, writes)
	return offsets, ok && complete && b.recent.hasAllSince(last.began) // b.recent may have dropped writes during the wait.
}

// withWrites returns a copy of the partition offsets, with each end offset raised to cover the given writes. It returns
// false if a write went to a new partition that is not in the list.
func withWrites(described []forward.Offsets, writes []forward.Written) ([]forward.Offsets, bool) {
	ends := offsets(writes)
	raised := slices.Clone(described)
	newest := int64(0)
	for i := range raised {
		p := &raised[i]
		newest = max(newest, p.Partition)
		if offset, ok := ends[p.Partition]; ok {
			p.End = max(p.End, offset+1)
		}
	}
	// Partition IDs only grow. An unlisted partition below the highest described ID was therefore removed, not
	// added.
	isNewer := func(w forward.Written) bool { return w.Partition > newest }
	return raised, !slices.ContainsFunc(writes, isNewer)
}

// describeForCount fetches a queue's partition offsets. It returns nil after an error, in which case each shard fetches
// its own offsets or reports the failure.
func (b *Broker) describeForCount(ctx context.Context, q *Queue) []forward.Offsets {
	ctx, cancel := context.WithTimeout(ctx, sharedDescribeTimeout)
	defer cancel()
	described, _ := b.describe(ctx, q)
	return described
}

// countsAt sums the message counts of all shards. The counts include at least the messages below the given end offsets.
func (b *Broker) countsAt(ctx context.Context, q *Queue, described []forward.Offsets) (consumer.Counts, error) {
	shards := q.eachShard(func(s *Queue) outcome {
		return b.dispatch(ctx, s, &operation{kind: opCounts, offsets: offsetsOf(s, described)})
	})
	d, err := total(shards)
	return d.Counts, err
}

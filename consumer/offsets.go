package consumer

import (
	"context"

	"sqsgate/internal/shard"
)

// Offsets is the position of a queue in one partition of its topic.
type Offsets struct {
	Partition int64
	// Start is the offset of the first retained message, and End is the offset after the last one.
	Start, End int64
	Committed  int64
}

// Offsets describes the partitions of all shards of a queue with one description, and returns them by shard.
// It does not open the queue, so any gateway can call it. The errors are ErrQueueGone and ErrUnavailable.
func (c *Consumer) Offsets(ctx context.Context, spec Spec) ([][]Offsets, error) {
	shards := spec.shards()
	spec.Shard = 0
	spec.Shards = 1
	d, err := c.newTopicClient(&spec).describe(ctx)
	if err == nil {
		err = checkIdentity(spec.TopicCreated, d.Topic)
	}
	if err != nil {
		return nil, searchError(err)
	}
	byShard := make([][]Offsets, shards)
	for i := range d.Partitions {
		p := &d.Partitions[i]
		s, _ := shard.OfRange(p.From, p.To, shards) // The owners reject a partition that spans shards.
		byShard[s] = append(byShard[s], Offsets{Partition: p.ID, Start: p.Start, End: p.End, Committed: p.Committed})
	}
	return byShard, nil
}

// offsetsOr returns the given offsets by partition. If there are none, it describes the partitions.
func (r *topicClient) offsetsOr(ctx context.Context, given []Offsets) (map[int64]*PartitionOverview, error) {
	if len(given) == 0 {
		return r.offsets(ctx)
	}
	partitions := make(map[int64]*PartitionOverview, len(given))
	for _, p := range given {
		partitions[p.Partition] = &PartitionOverview{ID: p.Partition, Start: p.Start, End: p.End, Committed: p.Committed}
	}
	return partitions, nil
}

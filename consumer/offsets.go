package consumer

import (
	"context"

	"sqsgate/consumer/internal/topology"
	"sqsgate/internal/ydb"
)

// Offsets is the position of a queue in one partition of its topic.
type Offsets struct {
	Partition int64
	// Start is the offset of the first retained message, and End is the offset after the last one.
	Start, End int64
	Committed  int64
}

// startOf returns the offset of the first stored message of a partition that belongs to the queue.
func (s *Spec) startOf(p *ydb.Partition) int64 { return max(p.Start, min(s.Start[p.ID], p.End)) }

// offsetsOr returns the given offsets by partition. If there are none, it fetches them from the server.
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

// PartitionOverview is one partition of an Overview.
type PartitionOverview struct {
	ID       int64
	Shard    int
	Active   bool
	From, To []byte // key range, From inclusive, To exclusive; empty = no bound
	Parents  []int64
	Children []int64
	// Start is the offset of the first stored message, and End is the offset after the last one. Committed is the queue's
	// offset: all earlier messages are deleted, moved or expired.
	Start, End, Committed int64
	BytesLastMinute       int64  // written by all writers, as the server counts it
	WriteLimit            int64  // bytes per second; 0 = unknown
	Owner                 string // address of the gateway that serves the partition, "" = none
	// Served means that this process serves the partition. Counts is nil if Served is false, or if the owner did not respond
	// in time.
	Served    bool
	Counts    *Counts
	LastError error

	described ydb.Partition // zero if only the offsets are known
}

// Finished reports whether the partition is closed for writes and all its messages are committed.
func (p *PartitionOverview) Finished() bool {
	return topology.Partition{Active: p.Active, End: p.End, Committed: p.Committed}.Finished()
}

// firstUncommitted is the offset of the first stored message that is not committed.
func (p *PartitionOverview) firstUncommitted() int64 { return max(p.Committed, p.Start) }

// uncommitted is the number of stored messages from the committed offset on.
func (p *PartitionOverview) uncommitted() int64 { return max(0, p.End-p.firstUncommitted()) }

// offsets fetches the partitions of the queue's topic and their offsets from the server.
func (r *topicClient) offsets(ctx context.Context) (map[int64]*PartitionOverview, error) {
	d, err := r.describe(ctx)
	if err != nil {
		return nil, err
	}
	return r.overviews(d), nil
}

// overviews returns the partitions of a description by ID.
func (r *topicClient) overviews(d *ydb.Description) map[int64]*PartitionOverview {
	known := make(map[int64]*PartitionOverview, len(d.Partitions))
	for i := range d.Partitions {
		p := &d.Partitions[i]
		known[p.ID] = &PartitionOverview{
			ID:              p.ID,
			Shard:           r.Shard,
			Active:          p.Active,
			From:            p.From,
			To:              p.To,
			Parents:         p.Parents,
			Children:        p.Children,
			Start:           r.startOf(p),
			End:             p.End,
			Committed:       p.Committed,
			BytesLastMinute: p.BytesLastMinute,
			WriteLimit:      d.Topic.GetPartitionWriteSpeedBytesPerSecond(),
			Owner:           readerAddress(p.Reader),
			described:       *p,
		}
	}
	return known
}

// describePartitions fetches the offsets of the partitions, with a timeout that leaves an Overview time to count their messages.
func (r *topicClient) describePartitions(ctx context.Context) (map[int64]*PartitionOverview, error) {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	return r.offsets(ctx)
}

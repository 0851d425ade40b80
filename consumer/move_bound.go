package consumer

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/consumer/lease"
)

// CountBelow counts the messages that MoveBelow has yet to move; see lease.Machine.CensusBelow. The messages of a
// partition that is not served count as visible. The errors are those of [Consumer.CountsAt].
//
// Set the argument whole if the offsets are a fresh result of [Consumer.Offsets] for the shard. If they lack a
// partition, they are outdated, and the error is ErrNoPartition.
func (q *Queue) CountBelow(ctx context.Context, ends []Offsets, whole bool) (Counts, error) {
	owners, unserved := q.assignment.ready(ctx)
	if unserved != nil && !errors.Is(unserved, ErrBroken) {
		return Counts{}, unserved
	}

	var described []Offsets
	if whole {
		described = ends

		// The queue may have just opened, and its expired messages count until they are loaded.
		awaitCountable(ctx, owners)
	}
	partitions, err := q.client.offsetsOr(ctx, described)
	if err != nil {
		return Counts{}, ErrUnavailable
	}

	byPartition := endsOf(ends)
	partitionCounts := make(map[int64]*partitionCount, len(owners))
	for _, o := range owners {
		p := partitions[o.partition]
		if p == nil && whole {
			return Counts{}, fmt.Errorf("%w: the offsets of a move task lack partition %d", ErrNoPartition, o.partition)
		}
		if end := byPartition[o.partition]; p != nil && end > 0 {
			partitionCounts[o.partition] = o.countBelow(p.Start, end)
		}
	}

	var sum Counts
	for id, end := range byPartition {
		t := partitionCounts[id]
		if t == nil {
			sum.Visible += q.uncommittedBelow(partitions, id, end)
			continue
		}
		if !t.wait(ctx) {
			return Counts{}, ErrUnavailable
		}
		sum.add(t.counts)
	}
	return sum, unserved
}

// uncommittedBelow estimates the messages with offset < end in a partition that no owner has counted.
func (q *Queue) uncommittedBelow(partitions map[int64]*PartitionOverview, id, end int64) int64 {
	placed, _, _ := q.assignment.lookup(id)
	if p := partitions[id]; p != nil {
		return max(0, end-max(p.Start, p.Committed, placed.Committed))
	}

	// Partition IDs only grow, so if the server lists a higher ID, it has removed this partition. Otherwise the list is outdated.
	for described := range partitions {
		if described > id {
			return 0
		}
	}
	return max(0, end-placed.Committed)
}

// countBelow starts to count the partition's messages with offset < end. start is its first stored offset.
func (o *owner) countBelow(start, end int64) *partitionCount {
	t := new(partitionCount)
	t.inspection = o.inspect(func(pl *partitionLoop) {
		pl.input(pl.now(), lease.Input{Kind: lease.Sweep, Upto: min(start, end)})
		census := pl.machine.CensusBelow(end)
		t.counts = Counts{Visible: census.Visible, InFlight: census.NotVisible, Delayed: census.Delayed}
	})
	return t
}

// endsOf returns the end offsets by partition.
func endsOf(described []Offsets) map[int64]int64 {
	ends := make(map[int64]int64, len(described))
	for _, p := range described {
		ends[p.Partition] = p.End
	}
	return ends
}

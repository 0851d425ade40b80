package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"sqsgate/consumer/internal/topology"
	"sqsgate/consumer/lease"
)

// Purge removes every message written before the call. The errors are
// ErrQueueGone and ErrUnavailable; after an error some partitions may be purged.
func (q *Queue) Purge(ctx context.Context) error { return q.PurgeTo(ctx, nil) }

// PurgeTo is Purge for the messages below the ends that [Consumer.Offsets] has returned for the shard,
// so it can be repeated at any time. Without offsets it is Purge. If they lack a partition, it returns
// ErrNoPartition and has no effect, because they may come from an outdated description.
func (q *Queue) PurgeTo(ctx context.Context, described []Offsets) error {
	owners, partitions, err := q.allOwners(ctx)
	if err != nil {
		return err
	}
	if len(described) > 0 {
		if err := lowerEnds(partitions, described); err != nil {
			return err
		}
	}
	q.window.notePurge()
	calls := make([]*call, len(owners))
	for i, o := range owners {
		calls[i] = newCall(lease.Input{Kind: lease.Purge, Upto: partitions[o.partition].End})
		if !o.post(event{kind: eventCall, call: calls[i]}) {
			return ErrUnavailable
		}
	}
	for _, c := range calls {
		if err := c.wait(ctx); err != nil {
			return err
		}
	}
	if !q.spec.FIFO {
		return nil
	}
	return q.forgetIDs(ctx, partitions)
}

// forgetIDs clears the deduplication IDs of the purged partitions, in the window and in all their descendants.
// Only the descendants can journal that for a finished partition.
func (q *Queue) forgetIDs(ctx context.Context, purged topology.Map) error {
	children := purged.Children()
	for id, p := range purged {
		if len(children[id]) > 0 {
			q.window.forget(id, lease.Forgotten)
		} else {
			q.window.forget(id, p.End)
		}
	}
	q.window.sweep()
	corrupt, err := q.window.spreadMarksAnew(ctx, everyPartition)
	if errors.Is(err, ErrMoved) {
		return ErrUnavailable // The purge has had an effect.
	}
	if err != nil {
		return err
	}
	return q.checkAncestorsExpired(ctx, corrupt, purged)
}

// checkAncestorsExpired fails if partitions with a corrupt journal would have to journal that the IDs of an ancestor
// are cleared.
func (q *Queue) checkAncestorsExpired(ctx context.Context, corrupt []int64, purged topology.Map) error {
	checked := make(map[int64]bool)
	for _, id := range corrupt {
		for _, ancestor := range q.assignment.ancestors(id) {
			if !checked[ancestor] && q.mayHaveRecentMessage(ctx, ancestor, purged[ancestor]) {
				return fmt.Errorf("%w: partition %d cannot clear the deduplication IDs of partition %d, because its journal is corrupt", ErrUnavailable, id, ancestor)
			}
			checked[ancestor] = true
		}
	}
	return nil
}

// lowerEnds lowers the end of each partition to the described one.
func lowerEnds(t topology.Map, described []Offsets) error {
	ends := make(map[int64]int64, len(described))
	for _, p := range described {
		ends[p.Partition] = p.End
	}
	for id, p := range t {
		end, ok := ends[id]
		if !ok {
			return fmt.Errorf("%w: the offsets of a purge lack partition %d", ErrNoPartition, id)
		}
		p.End = min(p.End, end)
		t[id] = p
	}
	return nil
}

// allOwnersAttempts bounds how often allOwners checks for owners of partitions from a recent split.
const allOwnersAttempts = 3

// allOwners returns owners that together cover all messages of the topic, and the topology as
// described after they were ready.
func (q *Queue) allOwners(ctx context.Context) ([]*owner, topology.Map, error) {
	for range allOwnersAttempts {
		owners, unserved := q.assignment.ready(ctx)
		brokenShard := q.spec.Shards > 1 && errors.Is(unserved, ErrBroken) // It is no obstacle if it is empty.
		if unserved != nil && !brokenShard {
			return nil, nil, unserved
		}
		d, err := q.client.describe(ctx)
		if err != nil {
			return nil, nil, ErrUnavailable
		}
		partitions := topologyOf(d)
		if q.served(ctx, partitions, owners) {
			return owners, partitions, nil
		}
		if brokenShard {
			return nil, nil, unserved
		}
		if err := q.assignment.refresh(ctx); err != nil {
			return nil, nil, q.assignment.rejection()
		}
	}
	return nil, nil, ErrUnavailable
}

// served reports whether every partition that a purge changes is among those of the owners.
func (q *Queue) served(ctx context.Context, partitions topology.Map, owners []*owner) bool {
	have := make(map[int64]bool, len(owners))
	for _, o := range owners {
		have[o.partition] = true
	}
	for id, p := range partitions {
		if !have[id] && (p.Committed < p.End || q.mayHaveIDs(ctx, id, p)) {
			return false
		}
	}
	return true
}

// mayHaveIDs reports whether a partition may have deduplication IDs that only its own journal can clear. If that
// journal is corrupt, they are read from the log until they expire.
func (q *Queue) mayHaveIDs(ctx context.Context, id int64, p topology.Partition) bool {
	if !q.spec.FIFO || !p.Active || p.End == 0 {
		return false
	}
	if o := q.assignment.of(id); o == nil || !o.corrupt() {
		return true
	}
	return q.mayHaveRecentMessage(ctx, id, p)
}

// mayHaveRecentMessage reports whether the last message of a partition may be less than five minutes old.
func (q *Queue) mayHaveRecentMessage(ctx context.Context, id int64, p topology.Partition) bool {
	if p.End == 0 {
		return false
	}
	last, err := q.client.random(id).At(ctx, p.End-1)
	return err != nil || last != nil && time.Since(millis(last.WriteTime)) < deduplicationWindow
}

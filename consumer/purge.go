package consumer

import (
	"context"
	"errors"
	"fmt"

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
		if err := partitions.lowerEnds(described); err != nil {
			return err
		}
	}
	if err := q.awaitInheritances(ctx, owners); err != nil {
		return err
	}
	q.window.notePurge()
	calls := make([]*call, len(owners))
	for i, o := range owners {
		calls[i] = newCall(lease.Input{Kind: lease.Purge, Upto: partitions[o.partition].end})
		if !o.post(event{kind: eventCall, call: calls[i]}) {
			return ErrUnavailable
		}
	}
	for _, c := range calls {
		if err := c.wait(ctx); err != nil {
			return err
		}
	}
	for id, p := range partitions {
		q.window.forget(id, p.end) // a partition without an owner has only its IDs left
	}
	q.window.sweep()
	return nil
}

// awaitInheritances waits until the children of finished partitions have inherited. Only they can journal that
// a purge has cleared the deduplication IDs of those partitions.
func (q *Queue) awaitInheritances(ctx context.Context, owners []*owner) error {
	if !q.spec.FIFO {
		return nil
	}
	for _, o := range owners {
		if len(q.assignment.unfinishedAncestors(o.partition)) > 0 {
			continue // The ancestor's owner journals the purge.
		}
		q.window.changes.await(ctx, func() bool { return o.inherited.Load() || !o.serving.Load() })
		if !o.inherited.Load() {
			return fmt.Errorf("%w: partition %d is still reading the deduplication IDs of its ancestors", ErrUnavailable, o.partition)
		}
	}
	return nil
}

// lowerEnds lowers the end of each partition to the described one.
func (t topology) lowerEnds(described []Offsets) error {
	ends := make(map[int64]int64, len(described))
	for _, p := range described {
		ends[p.Partition] = p.End
	}
	for id, p := range t {
		end, ok := ends[id]
		if !ok {
			return fmt.Errorf("%w: the offsets of a purge lack partition %d", ErrNoPartition, id)
		}
		p.end = min(p.end, end)
		t[id] = p
	}
	return nil
}

// allOwnersAttempts bounds how often allOwners checks for owners of partitions from a recent split.
const allOwnersAttempts = 3

// allOwners returns owners that together cover all messages of the topic, and the topology as
// described after they were ready.
func (q *Queue) allOwners(ctx context.Context) ([]*owner, topology, error) {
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
		// A FIFO partition that was created by a split has its ancestors' IDs, even if it is empty.
		needsChildren := q.spec.FIFO && !brokenShard
		if served(partitions, owners, needsChildren) {
			return owners, partitions, nil
		}
		if brokenShard {
			return nil, nil, unserved
		}
		if err := q.assignment.refresh(ctx); err != nil {
			return nil, nil, ErrUnavailable
		}
	}
	return nil, nil, ErrUnavailable
}

// served reports whether every partition that holds messages has its owner. With needsChildren, so must
// every active partition that has a parent.
func served(partitions topology, owners []*owner, needsChildren bool) bool {
	have := make(map[int64]bool, len(owners))
	for _, o := range owners {
		have[o.partition] = true
	}
	for id, p := range partitions {
		isChild := p.active && len(p.parents) > 0
		needed := p.committed < p.end || needsChildren && isChild
		if needed && !have[id] {
			return false
		}
	}
	return true
}

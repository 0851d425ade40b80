package consumer

import (
	"context"
	"fmt"
	"slices"

	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
)

var (
	// errPurged means that a purge has cleared an entry since it was looked up.
	errPurged   = fmt.Errorf("%w: the queue was purged during the send", ErrUnavailable)
	errNotOwner = fmt.Errorf("%w: another gateway may have taken the queue over", ErrUnavailable)
)

// confirm returns nil if the send may acknowledge its duplicates and write its new messages. If the process lacks the
// ownership lease, even a send without duplicates must prove ownership by a journal append. That keeps a former owner
// from beginning a write after a takeover.
func (s *send) confirm(ctx context.Context) error {
	var firsts []dedup.Position
	for _, r := range s.reservations {
		if r.Duplicate {
			firsts = append(firsts, r.First)
		}
	}
	if len(firsts) > 0 {
		return s.queue.confirmDuplicates(ctx, s.generation, firsts)
	}
	if s.queue.ownership.holdsOwnership() {
		return nil
	}
	return s.queue.proveOwnership(ctx)
}

// confirmDuplicates verifies that no gateway had purged the original messages, at firsts, when the send of their
// duplicates began. It reads the stored generation, because a purge does not fence a finished partition. A purge
// without a generation is recorded only in the partitions' journals, so their owners must be serving.
func (q *Queue) confirmDuplicates(ctx context.Context, generation uint64, firsts []dedup.Position) error {
	var provers []*owner
	for _, first := range firsts {
		if err := q.awaitPartition(ctx, first.Partition); err != nil {
			return err
		}
		for _, o := range q.assignment.provers(first.Partition) {
			if o == nil || !o.status().serving {
				return fmt.Errorf("%w: partition %d has the earlier message with this deduplication ID, and is not served", ErrUnavailable, first.Partition)
			}
			if !slices.Contains(provers, o) {
				provers = append(provers, o)
			}
		}
	}
	proofs := beginProofs(provers)
	if err := q.rules.generation.catchUp(ctx); err != nil {
		return err
	}
	if err := awaitProofs(ctx, proofs); err != nil {
		return err
	}
	if err := q.awaitWindow(ctx); err != nil { // A partition that was reopened meanwhile may add purge marks.
		return err
	}
	if err := q.checkMarksKnown(); err != nil {
		return err
	}
	if q.rules.generation.known() != generation || slices.ContainsFunc(firsts, q.window.Purged) {
		return errPurged
	}
	return nil
}

// awaitPartition waits until a partition is open or has failed. A send can reach a new partition before the session has
// described it, or while its owner is still opening it.
func (q *Queue) awaitPartition(ctx context.Context, partition int64) error {
	if _, _, known := q.assignment.lookup(partition); !known {
		if err := q.assignment.refresh(ctx); err != nil {
			return q.assignment.rejection()
		}
	}
	return q.awaitWindow(ctx)
}

// provers returns the owners whose journals would show a purge of a partition. One of them has an active partition,
// because a successor fences no finished one. That element is nil if there is no such owner.
func (a *assignment) provers(partition int64) []*owner {
	placed, own, known := a.lookup(partition)
	switch {
	case !known:
		return []*owner{nil}
	case own == nil || own.status().corrupt():
		return []*owner{a.activeOwnerNear(partition)}
	case placed.Active:
		return []*owner{own}
	default:
		return []*owner{own, a.activeOwnerNear(partition)}
	}
}

// activeOwnerNear returns an owner that serves an active partition, or nil. It prefers the descendants of a partition.
func (a *assignment) activeOwnerNear(partition int64) *owner {
	for _, o := range slices.Concat(a.descendants(partition), a.serving()) {
		if placed, _, _ := a.lookup(o.partition); placed.Active && o.status().serving {
			return o
		}
	}
	return nil
}

// proveOwnership returns nil if this process still owns a partition of the queue (ADR 23). The error is ErrUnavailable.
func (q *Queue) proveOwnership(ctx context.Context) error {
	owners := q.assignment.serving()
	if len(owners) == 0 {
		return errNotOwner
	}
	return awaitProofs(ctx, beginProofs(owners[:1]))
}

// beginProofs sends each owner a call that changes nothing, and completes after a journal append.
func beginProofs(owners []*owner) []*call {
	proofs := make([]*call, len(owners))
	for i, o := range owners {
		proofs[i] = newCall(lease.Input{Kind: lease.Tick})
		o.submit(proofs[i])
	}
	return proofs
}

// awaitProofs waits for the calls of beginProofs. The error is ErrUnavailable.
func awaitProofs(ctx context.Context, proofs []*call) error {
	for _, c := range proofs {
		if c.wait(ctx) != nil {
			return errNotOwner
		}
	}
	return nil
}

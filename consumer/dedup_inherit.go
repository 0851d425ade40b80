package consumer

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
)

// A FIFO partition that was created by a split inherits the keys that its ancestors have kept, and loads no message until
// it has them. An unfinished parent responds once it is fully loaded. For a finished parent the keys come from its
// journal, which is kept until every child has its own copy in a snapshot.
//
// A waiting child is still served: it can be purged, its messages are counted, and its journal
// records are protected from trimming.

// inheritance is what the children of a partition inherit.
type inheritance struct {
	ancestors []lease.Ancestor
	kept      []dedup.Entry
}

// inheritanceOf returns the inheritance from a partition that is fully loaded.
func inheritanceOf(partition int64, m *lease.Machine) (h inheritance) {
	last := m.Written()
	eachKept(partition, m, func(e dedup.Entry) {
		h.kept = append(h.kept, e)
		last = max(last, e.Time)
	})
	h.ancestors = append(m.Ancestors(), lease.Ancestor{Partition: partition, Purged: m.PurgeMark(), Last: last})
	return h
}

// and returns the union of h and o. It may modify the slices of h.
func (h inheritance) and(o inheritance) inheritance {
	return inheritance{append(h.ancestors, o.ancestors...), append(h.kept, o.kept...)}
}

// inheritRequest is a child's request for its inheritance.
type inheritRequest struct {
	inheritance inheritance
	known       bool
	done        chan struct{} // closed with the response, or with known unset if the loop ended
}

// lineage finds out what the partitions of a FIFO queue inherit.
type lineage struct {
	rules      *rules
	client     *topicClient
	partitions partitionView
}

// errAncestorAbsent: a parent is neither finished nor served here.
var errAncestorAbsent = errors.New("a parent partition is not served here")

// beginInheriting starts to fetch the inheritance for a loop, unless its journal has it or there is none.
func (pl *partitionLoop) beginInheriting() {
	partition := pl.owner.partition
	isHeir := pl.spec.FIFO && len(pl.partitions.parents(partition)) > 0
	journaled := pl.machine.Inherited() && pl.machine.KnowsAncestorIDs()
	if !isHeir || journaled {
		pl.owner.draft.inherited = true
		return
	}
	pl.awaitsInheritance = true
	pl.inherited = make(chan struct{})
	pl.owner.draft.inherited = false
	pl.owner.publish()
	pl.spawn(pl.awaitInheritance)
}

// awaitInheritance fetches the partition's inheritance and posts it to the owner. It blocks until
// the ancestors are fully loaded.
func (pl *partitionLoop) awaitInheritance(ctx context.Context) {
	for attempt := 0; ; attempt++ {
		all, err := pl.lineage.inheritedFromAll(ctx, pl.owner.partition)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			pl.post(inheritanceFound{all})
			return
		}
		if !errors.Is(err, errAncestorAbsent) {
			pl.post(loopAborted{fmt.Errorf("inheriting deduplication IDs: %w", err)})
			return
		}
		if !retry.Wait(ctx, retry.Delay(attempt), nil) {
			return
		}
		pl.refresher.refreshTopology() // it may be finished meanwhile
	}
}

// inherit passes the inheritance to the machine and to the window. The partition then starts loading messages. The keys
// become durable with the next snapshot.
func (pl *partitionLoop) inherit(now int64, from inheritance) {
	pl.input(now, lease.Input{Kind: lease.Inherit, Ancestors: from.ancestors})
	notePurgeMarks(pl.rules, pl.window, pl.owner.partition, pl.machine)
	pl.adoptPurgeMarks(now)
	for _, kept := range from.kept {
		if pl.machine.SeenAncestor(kept.Partition, kept.Key, kept.Time, kept.Offset) {
			pl.window.Add(kept)
		}
	}
	pl.machine.AncestorIDsRead()
	pl.snapshots.need()
	pl.awaitsInheritance = false
	close(pl.inherited)
	pl.startReadahead()
}

// inheritedFromAll returns what a partition inherits from all its ancestors.
func (l *lineage) inheritedFromAll(ctx context.Context, partition int64) (all inheritance, err error) {
	for _, parent := range l.partitions.parents(partition) {
		h, err := l.inheritedFrom(ctx, parent)
		if err != nil {
			return inheritance{}, err
		}
		all = all.and(h)
	}
	return all, nil
}

// inheritedFrom returns what the children of a partition inherit. It asks the partition's owner, or
// reads the journal if the partition is finished and no owner in this process has fully loaded it.
func (l *lineage) inheritedFrom(ctx context.Context, partition int64) (before inheritance, err error) {
	placed, o, _ := l.partitions.lookup(partition)
	var s status
	if o != nil {
		s = o.status()
	}
	// An owner that has finished the partition itself is about to see its end.
	atEnd := placed.End > 0 && min(s.cursor, s.committed) >= placed.End
	loaded := s.serving && (atEnd || s.ended)
	if !placed.Finished() || loaded {
		if o == nil {
			return inheritance{}, errAncestorAbsent
		}
		return o.inheritance(ctx)
	}
	m, err := l.inspectKeys(ctx, partition)
	if err != nil {
		return inheritance{}, err
	}
	if !m.Inherited() || !m.KnowsAncestorIDs() { // for example, because it had no messages and was never served
		before, err = l.inheritedFromAll(ctx, partition)
		if err != nil {
			return inheritance{}, err
		}
	}
	return before.and(inheritanceOf(partition, m)), nil
}

// inheritance asks the owner what its children inherit. It waits until everything is
// loaded.
func (o *owner) inheritance(ctx context.Context) (inheritance, error) {
	h := &inheritRequest{done: make(chan struct{})}
	if !o.post(h) {
		return inheritance{}, errAncestorAbsent
	}
	select {
	case <-h.done:
	case <-ctx.Done():
		return inheritance{}, ctx.Err()
	}
	if !h.known {
		return inheritance{}, errAncestorAbsent
	}
	return h.inheritance, nil
}

// respondToInheritRequest sends a child its inheritance once that is complete and durable.
func (pl *partitionLoop) respondToInheritRequest(h *inheritRequest) {
	if !pl.ended {
		pl.inheritRequests = append(pl.inheritRequests, h)
		return
	}
	h.inheritance = inheritanceOf(pl.owner.partition, pl.machine)
	pl.pending.inheritRequests = append(pl.pending.inheritRequests, h)
}

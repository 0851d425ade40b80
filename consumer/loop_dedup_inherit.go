package consumer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
)

// A FIFO partition that was created by a split inherits the keys that its ancestors have kept, and loads no message until
// it has them. An unfinished parent responds once it is fully loaded. For a finished parent the keys come from its
// journal (dedup_lineage.go). Each loop inherits again for as long as the keys are shared (loop_dedup_shared.go).
//
// A waiting child is still served: it can be purged, its messages are counted, and its journal
// records are protected from trimming.

// inheritance is what the children of a partition inherit.
type inheritance struct {
	ancestors []lease.Ancestor
	keys      []*keySet // the oldest first
}

// inheritanceOf returns the inheritance in the machine of a fully loaded partition, whose keys are own.
func inheritanceOf(m *lease.Machine, own *keySet) inheritance {
	itself := lease.Ancestor{Partition: own.partition, Purged: m.PurgeMark(), Last: own.last}
	return inheritance{append(m.Ancestors(), itself), []*keySet{own}}
}

// and returns the union of h and o.
func (h inheritance) and(o inheritance) inheritance {
	return inheritance{slices.Concat(h.ancestors, o.ancestors), slices.Concat(h.keys, o.keys)}
}

// hasInheritance reports whether a machine itself holds all that it needs of its ancestors.
func hasInheritance(m *lease.Machine) bool { return m.Inherited() && m.KnowsAncestorIDs() }

// inheritRequest is a child's request for its inheritance.
type inheritRequest struct {
	inheritance inheritance
	known       bool
	done        chan struct{} // closed with the response, or with known unset if the loop ended
}

// beginInheriting starts to fetch the inheritance for a loop, unless its journal has it or there is none.
func (pl *partitionLoop) beginInheriting() {
	partition := pl.owner.partition
	isHeir := pl.spec.FIFO && len(pl.partitions.parents(partition)) > 0
	if !isHeir || hasInheritance(pl.machine) {
		pl.noteInherited(nil)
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

// inherit passes the inheritance to the machine and to the window. The partition then starts loading messages.
func (pl *partitionLoop) inherit(now int64, from inheritance) {
	pl.input(now, lease.Input{Kind: lease.Inherit, Ancestors: from.ancestors})
	notePurgeMarks(pl.rules, pl.window, pl.owner.partition, pl.machine)
	pl.adoptPurgeMarks(now)

	for _, set := range from.keys {
		set.addTo(pl.window)
	}
	pl.shareKeys(now, from.keys)

	pl.snapshots.need()
	pl.awaitsInheritance = false
	close(pl.inherited)
	pl.startReadahead()
}

// noteInherited publishes that the partition's journal has its inheritance, except for the keys of sources.
func (pl *partitionLoop) noteInherited(sources []int64) {
	s := &pl.owner.draft
	if s.inherited && slices.Equal(s.keySources, sources) {
		return
	}

	s.inherited = true
	s.keySources = sources
	pl.owner.publish()
	pl.lineage.freeUnneeded()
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

	if pl.shared.own == nil {
		pl.shared.own = newKeySet(pl.owner.partition, pl.machine)
	}
	before := inheritance{keys: pl.shared.inherited}
	h.inheritance = before.and(inheritanceOf(pl.machine, pl.shared.own))
	pl.pending.inheritRequests = append(pl.pending.inheritRequests, h)
}

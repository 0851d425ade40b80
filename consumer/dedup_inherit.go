package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
)

// A FIFO partition that was created by a split inherits the deduplication state that is not in its
// ancestors' logs: how far they were purged, and which of their messages were duplicates. It
// requests that state in its first epoch and loads no message until it has it. An unfinished parent
// responds once it is fully loaded. For a finished parent the state comes from its journal, which is
// kept until every child has journaled its own copy. Which messages are duplicates therefore does
// not depend on which gateway reads the partition, or when.
//
// A waiting child is still served: it can be purged, its messages are counted, and its journal
// records are protected from trimming.

// inheritRequest is a child's request for its inheritance.
type inheritRequest struct {
	inheritance inheritance
	known       bool
	done        chan struct{} // closed with the response, or with known unset if the epoch ended
}

// ancestry is what a partition learns about its ancestors: its inheritance, unless it already has
// it, and the deduplication IDs that matter to it.
type ancestry struct {
	ancestors []lease.Ancestor
	ids       []placedID
}

// lineage finds out what the partitions of a FIFO queue inherit.
type lineage struct {
	rules      *rules
	client     *topicClient
	assignment *assignment
	window     *window
	changes    *broadcast // the assignment's; also notified when a partition has inherited or waits for an ancestor

	reading   chan struct{}  // held while purge marks are read from the journal; guards marksRead
	marksRead map[int64]bool // the finished partitions whose purge marks were read

	mu  sync.Mutex
	ids map[int64]knownIDs // by fully loaded partition whose descendants have not inherited
}

// reset must not be called while the queue has owners.
func (l *lineage) reset() {
	clear(l.marksRead)
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.ids)
}

// errAncestorAbsent: a parent is neither finished nor served here.
var errAncestorAbsent = errors.New("a parent partition is not served here")

// beginInheriting starts to fetch the ancestors' state for an epoch. A partition that has not
// inherited waits until its ancestors are loaded. One that has inherited may have to reread their IDs.
func (ep *epoch) beginInheriting(ctx context.Context) error {
	if !ep.spec.FIFO || len(ep.assignment.parents(ep.owner.partition)) == 0 {
		ep.noteInherited()
		return nil
	}
	checked := ep.machine.Judged()
	if ep.machine.Inherited() {
		ep.noteInherited()
		if err := ep.restoreMarks(ctx); err != nil {
			return err
		}
		if !ep.machine.KnowsAncestorIDs() {
			ancestors := ep.machine.Ancestors()
			ep.waiting = true
			ep.spawn(func(ctx context.Context) {
				ids, err := ep.lineage.ancestorIDs(ctx, ep.owner.partition, checked, inheritance{ancestors: ancestors})
				ep.post(event{kind: eventInherited, from: &ancestry{ids: ids}, err: err})
			})
		}
		return nil
	}
	ep.waiting = true
	if len(ep.assignment.unfinishedAncestors(ep.owner.partition)) > 0 {
		// The ancestors' journal records are kept while they are unfinished, and until their
		// children have inherited.
		ep.watermarks.set(ep.owner.partition, ep.begin)
	}
	ep.spawn(func(ctx context.Context) { ep.awaitInheritance(ctx, checked) })
	return nil
}

// noteInherited records that the inheritance is durable, or that there is none.
func (ep *epoch) noteInherited() {
	ep.owner.inherited.Store(true)
	ep.lineage.changes.notify()
	ep.lineage.dropInherited(ep.owner.partition)
	ep.watermarks.set(ep.owner.partition, ep.begin)
}

// awaitInheritance fetches the partition's inheritance and posts it to the owner. It blocks until
// the ancestors are fully loaded.
func (ep *epoch) awaitInheritance(ctx context.Context, checked int64) {
	for attempt := 0; ; attempt++ {
		all, err := ep.lineage.inheritedFromAll(ctx, ep.owner, ep.owner.partition)
		if err == nil {
			err = ep.lineage.lastWritten(ctx, all.ancestors)
		}
		var ids []placedID
		if err == nil {
			ids, err = ep.lineage.ancestorIDs(ctx, ep.owner.partition, checked, all)
		}
		if ctx.Err() != nil {
			return
		}
		if !errors.Is(err, errAncestorAbsent) {
			ep.post(event{kind: eventInherited, from: &ancestry{all.ancestors, ids}, err: err})
			return
		}
		if !retry.Wait(ctx, backOff(attempt), nil) {
			return
		}
		ep.owner.session.refreshTopology() // it may be finished meanwhile
	}
}

// lastWritten finds out when the last messages of ancestors were written.
func (l *lineage) lastWritten(ctx context.Context, ancestors []lease.Ancestor) error {
	for i := range ancestors {
		e := &ancestors[i]
		end := l.assignment.end(e.Partition)
		if end == 0 {
			continue
		}
		m, err := l.client.random(e.Partition).At(ctx, end-1)
		if err != nil {
			return fmt.Errorf("reading the last message of partition %d: %w", e.Partition, err)
		}
		if m != nil {
			e.Last = m.WriteTime
		}
	}
	return nil
}

// inherit passes the inheritance, if it is new, and the ancestors' IDs to the machine. The partition
// then starts loading messages.
func (ep *epoch) inherit(now int64, e *event) error {
	if e.err != nil {
		return fmt.Errorf("inheriting deduplication IDs: %w", e.err)
	}
	if !ep.machine.Inherited() {
		ep.window.exchangeMarks(e.from.ancestors)
		ep.input(now, lease.Input{Kind: lease.Inherit, Ancestors: e.from.ancestors})
		if len(e.from.ancestors) == 0 {
			ep.noteInherited()
		} else {
			ep.pending.inherited = true
		}
	}
	ep.seen(e.from.ids)
	ep.machine.AncestorIDsRead()
	ep.snapshots.need()
	ep.noteAncestorWindows()
	ep.waiting = false
	ep.startReadahead()
	return nil
}

// seen feeds the ancestors' IDs to the machine.
func (ep *epoch) seen(ids []placedID) {
	for _, id := range ids {
		ep.machine.SeenAncestor(id.partition, id.key, id.at, id.offset)
	}
}

// inheritance is what the children of a partition inherit.
type inheritance struct {
	ancestors []lease.Ancestor
	known     knownIDs
}

// and returns the union of e and o.
func (e inheritance) and(o inheritance) inheritance {
	return inheritance{append(e.ancestors, o.ancestors...), e.known.and(o.known)}
}

// inheritedFromAll returns what a partition inherits from all its ancestors. heir is the owner that asks.
func (l *lineage) inheritedFromAll(ctx context.Context, heir *owner, partition int64) (all inheritance, err error) {
	for _, p := range l.assignment.parents(partition) {
		e, err := l.inheritedFrom(ctx, heir, p)
		if err != nil {
			return inheritance{}, err
		}
		all = all.and(e)
	}
	return all, nil
}

// inheritedFrom returns what the children of a partition inherit. It asks the partition's owner, or
// reads the journal if the partition is finished and no owner in this process has fully loaded it.
func (l *lineage) inheritedFrom(ctx context.Context, heir *owner, partition int64) (before inheritance, err error) {
	placed, o, _ := l.assignment.lookup(partition)
	known, shared := l.sharedIDs(partition)
	// An owner that has finished the partition itself is about to see its end.
	serving := o != nil && o.serving.Load()
	atEnd := serving && placed.End > 0 && min(o.cursor.Load(), o.committed.Load()) >= placed.End
	loaded := serving && (shared || atEnd)
	if !placed.Finished() || loaded {
		if o == nil {
			return inheritance{}, errAncestorAbsent
		}
		heir.awaitsAncestor.Store(true)
		defer heir.awaitsAncestor.Store(false)
		l.changes.notify()
		return o.inheritance(ctx)
	}
	m, err := l.client.inspectJournal(ctx, partition, l.rules.config())
	if err != nil {
		return inheritance{}, err
	}
	if !m.Inherited() { // it had no messages, and was never served
		if before, err = l.inheritedFromAll(ctx, heir, partition); err != nil {
			return inheritance{}, err
		}
	}
	if !shared {
		known = idsOf(m, partition)
	}
	return before.and(inheritance{m.Inheritance(partition), known}), nil
}

// inheritance asks the owner what its children inherit. It waits until everything is
// loaded.
func (o *owner) inheritance(ctx context.Context) (inheritance, error) {
	h := &inheritRequest{done: make(chan struct{})}
	if !o.post(event{kind: eventInheritRequest, inheritRequest: h}) {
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
func (ep *epoch) respondToInheritRequest(h *inheritRequest) {
	if !ep.ended {
		ep.inheritRequests = append(ep.inheritRequests, h)
		return
	}
	known, _ := ep.lineage.sharedIDs(ep.owner.partition)
	h.inheritance = inheritance{ep.machine.Inheritance(ep.owner.partition), known}
	ep.pending.inheritRequests = append(ep.pending.inheritRequests, h)
}

package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"sqsgate/consumer/journal"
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
	reading    chan struct{} // held while purge marks are read from the journal
	changes    *broadcast    // the assignment's; also notified when a purge mark becomes known or a partition has inherited

	mu     sync.Mutex         // guards both maps, which are by partition
	purged map[int64]int64    // purge marks
	ids    map[int64]knownIDs // of fully loaded partitions whose descendants have not inherited
}

func (l *lineage) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.purged)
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
		if err := ep.restorePurges(ctx); err != nil {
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
		all, err := ep.lineage.inheritedFromAll(ctx, ep.owner.partition)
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
		ep.input(now, lease.Input{Kind: lease.Inherit, Ancestors: e.from.ancestors})
		for _, ancestor := range e.from.ancestors {
			// A purge may have been announced before the machine knew this ancestor.
			upto, _ := ep.lineage.knownPurge(ancestor.Partition)
			ep.forgetPurged(now, ancestor.Partition, upto)
		}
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

// forgetPurged passes the purge mark of an ancestor to the machine, if it has one.
func (ep *epoch) forgetPurged(now, ancestor, upto int64) {
	if upto > 0 {
		ep.ancestorPurged(now, ancestor, upto)
	}
}

// ancestorPurged passes the purge of an ancestor to the machine. It also clears the IDs of that ancestor's own
// ancestors. Their messages precede the purged ones, and a finished partition has no owner to announce a purge.
func (ep *epoch) ancestorPurged(now, ancestor, upto int64) {
	for _, earlier := range ep.assignment.ancestors(ancestor) {
		ep.input(now, lease.Input{Kind: lease.Forget, Partition: earlier, Upto: lease.Forgotten})
	}
	ep.input(now, lease.Input{Kind: lease.Forget, Partition: ancestor, Upto: upto})
}

// seen feeds the ancestors' IDs to the machine.
func (ep *epoch) seen(ids []placedID) {
	for _, id := range ids {
		ep.machine.SeenAncestor(id.partition, id.key, id.at, id.offset)
	}
}

// knownPurge returns the purge mark of a partition, if it is known.
func (l *lineage) knownPurge(partition int64) (upto int64, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	upto, known = l.purged[partition]
	return upto, known
}

// restorePurges passes to the machine the ancestors' purges that an earlier epoch was notified of
// but could not journal.
func (ep *epoch) restorePurges(ctx context.Context) error {
	now := ep.now()
	waiting := ep.machine.Cursor() < ep.assignment.end(ep.owner.partition)
	for _, e := range ep.machine.Ancestors() {
		if !waiting && e.Last+deduplicationWindow.Milliseconds() <= now {
			continue // its IDs cannot affect any future message
		}
		upto, err := ep.lineage.purgeMark(ctx, e.Partition, ep.opening.leave)
		if err != nil {
			return err
		}
		ep.forgetPurged(now, e.Partition, max(upto, e.Purged))
	}
	return nil
}

// purgeMark returns the purge mark of a partition, or 0 if it cannot be determined. If the
// partition's owner is still opening, it calls waits and then blocks.
func (l *lineage) purgeMark(ctx context.Context, partition int64, waits func()) (int64, error) {
	for {
		changed := l.changes.next()
		placed, o, _ := l.assignment.lookup(partition) // first, because an owner notes its mark before it leaves
		upto, known := l.knownPurge(partition)
		switch {
		case known:
			return upto, nil
		case placed.finished():
			if err := l.readPurgeMarks(ctx, partition); err != nil {
				return 0, err
			}
			continue
		case o == nil, errors.Is(o.broken(), journal.ErrDamaged):
			return 0, nil
		}
		waits()
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// readPurgeMarks reads the purge mark of a finished partition from the journal. The same read
// covers all other finished partitions, because each descendant asks for each of its ancestors.
func (l *lineage) readPurgeMarks(ctx context.Context, partition int64) error {
	select {
	case l.reading <- struct{}{}:
		defer func() { <-l.reading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if _, done := l.knownPurge(partition); done {
		return nil
	}
	r := l.client
	var keys []journal.Key
	for _, id := range l.assignment.finished() {
		if _, known := l.knownPurge(id); !known && r.journalPartition(id) == r.journalPartition(partition) {
			keys = append(keys, r.journalKey(id))
		}
	}
	all, err := journal.InspectAll(ctx, r.topics, r.journalTopic, r.journalPartition(partition), keys)
	for i, found := range all {
		mark := int64(0) // if the start of its journal has been trimmed
		if m := lease.New(l.rules.config()); found.Err == nil && recoverInto(m, found.Replay) == nil {
			mark = m.PurgeMark()
		}
		l.notePurge(keys[i].Partition, mark)
	}
	return err
}

// notePurge records the durable purge mark of a partition.
func (l *lineage) notePurge(partition, upto int64) {
	l.window.restoreMark(partition, upto)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.purged[partition] = max(l.purged[partition], upto)
	l.changes.notify()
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

// inheritedFromAll returns what a partition inherits from all its ancestors.
func (l *lineage) inheritedFromAll(ctx context.Context, partition int64) (all inheritance, err error) {
	for _, p := range l.assignment.parents(partition) {
		e, err := l.inheritedFrom(ctx, p)
		if err != nil {
			return inheritance{}, err
		}
		all = all.and(e)
	}
	return all, nil
}

// inheritedFrom returns what the children of a partition inherit. It asks the partition's owner, or
// reads the journal if the partition is finished and no owner in this process has fully loaded it.
func (l *lineage) inheritedFrom(ctx context.Context, partition int64) (before inheritance, err error) {
	placed, o, _ := l.assignment.lookup(partition)
	known, shared := l.sharedIDs(partition)
	// An owner that has finished the partition itself is about to see its end.
	serving := o != nil && o.serving.Load()
	atEnd := serving && placed.end > 0 && min(o.cursor.Load(), o.committed.Load()) >= placed.end
	loaded := serving && (shared || atEnd)
	if !placed.finished() || loaded {
		if o == nil {
			return inheritance{}, errAncestorAbsent
		}
		return o.inheritance(ctx)
	}
	m, err := l.client.inspectJournal(ctx, partition, l.rules.config())
	if err != nil {
		return inheritance{}, err
	}
	if !m.Inherited() { // it had no messages, and was never served
		if before, err = l.inheritedFromAll(ctx, partition); err != nil {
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

// announcePurge notifies the descendants of a durable purge. A descendant that has not inherited
// learns of it when it does, and one whose epoch is ending learns of it in the next epoch.
func (ep *epoch) announcePurge(upto int64) {
	if !ep.spec.FIFO {
		return
	}
	ep.window.forget(ep.owner.partition, upto) // first, because this owner's own purge interrupts no send
	ep.lineage.notePurge(ep.owner.partition, upto)
	for _, child := range ep.assignment.descendants(ep.owner.partition) {
		child.post(event{kind: eventAncestorPurged, ancestor: ep.owner.partition, offset: upto})
	}
}

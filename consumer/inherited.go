package consumer

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
)

// A FIFO partition that came from a split inherits what its ancestors know of
// their deduplication ids, beside what their logs tell: how far they were purged,
// and which of their messages were duplicates. It asks when its first epoch
// begins, and loads no message before it has the answer. A parent that is
// not finished answers when all of it is loaded;
// of one that is finished the journal knows everything, and is kept until
// every child has its own. So what a partition takes for a duplicate does not depend
// on which gateway reads it, or when. A child that waits is served all the same: it can be
// purged, its messages are counted, and its journal has its place.

// inheritRequest is a child that asks what it inherits.
type inheritRequest struct {
	inheritance inheritance
	known       bool
	done        chan struct{} // closed with the answer; unknown when the epoch ended
}

// ancestry is what a partition learns of its ancestors: what it inherits, unless it has, and
// the deduplication ids that matter to it.
type ancestry struct {
	ancestors []lease.Ancestor
	ids       []ancestorID
}

// lineage finds out what the partitions of a FIFO queue inherit.
type lineage struct {
	rules      *rules
	remote     *remote
	assignment *assignment
	window     *window
	reading    chan struct{} // held while purge marks are read from the journal
	// Of partitions served here; assignment.mu guards both.
	purged map[int64]int64    // up to where they were purged
	ids    map[int64]knownIDs // of those loaded to their ends whose descendants have not inherited
}

func newLineage(p *parts) *lineage {
	return &lineage{p.rules, p.remote, p.assignment, p.window, make(chan struct{}, 1), make(map[int64]int64), make(map[int64]knownIDs)}
}

func (l *lineage) reset() {
	l.assignment.mu.Lock()
	defer l.assignment.mu.Unlock()
	clear(l.purged)
	clear(l.ids)
}

// errAncestorAbsent: a parent is neither finished nor served here.
var errAncestorAbsent = errors.New("a parent partition is not served here")

// beginInheriting prepares an epoch's machine for what its ancestors had: it has to wait
// until they are loaded, and one that has inherited until their ids are read again.
func (ep *epoch) beginInheriting(ctx context.Context) error {
	if !ep.spec.FIFO || len(ep.assignment.parents(ep.owner.partition)) == 0 {
		ep.noteInherited()
		return nil
	}
	judged := ep.machine.Judged()
	if ep.machine.Inherited() {
		ep.noteInherited()
		if err := ep.hearPurges(ctx); err != nil {
			return err
		}
		if ancestors := ep.machine.Ancestors(); !ep.machine.KnowsAncestorIDs() {
			ep.waiting = true
			ep.spawn(func(ctx context.Context) {
				ids, err := ep.lineage.ancestorIDs(ctx, ep.owner.partition, judged, inheritance{ancestors: ancestors})
				ep.post(event{kind: eventInherited, from: &ancestry{ids: ids}, err: err})
			})
		}
		return nil
	}
	ep.waiting = true
	if len(ep.assignment.livingAncestors(ep.owner.partition)) > 0 {
		// The journal is kept for those as long as they live, and until their children
		// have inherited.
		ep.watermarks.set(ep.owner.partition, ep.begin)
	}
	ep.spawn(func(ctx context.Context) { ep.awaitInheritance(ctx, judged) })
	return nil
}

// noteInherited notes that the journal holds what was inherited, or that there is nothing.
func (ep *epoch) noteInherited() {
	ep.owner.inherited.Store(true)
	ep.lineage.untell(ep.owner.partition)
	ep.watermarks.set(ep.owner.partition, ep.begin)
}

// awaitInheritance finds out what the partition inherits, and tells the owner. It takes until
// the ancestors are loaded to their ends.
func (ep *epoch) awaitInheritance(ctx context.Context, judged int64) {
	for attempt := 0; ; attempt++ {
		all, err := ep.lineage.inheritedFromAll(ctx, ep.owner.partition)
		if err == nil {
			err = ep.lineage.lastWritten(ctx, all.ancestors)
		}
		var ids []ancestorID
		if err == nil {
			ids, err = ep.lineage.ancestorIDs(ctx, ep.owner.partition, judged, all)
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
		m, ok, err := l.remote.source(e.Partition).At(ctx, end-1)
		if err != nil {
			return fmt.Errorf("reading the last message of partition %d: %w", e.Partition, err)
		}
		if ok {
			e.Last = m.WriteTime
		}
	}
	return nil
}

// inherit tells the machine what it inherits, when that is news, and the ids of its ancestors. From
// then on the partition loads messages.
func (ep *epoch) inherit(now int64, e *event) error {
	if e.err != nil {
		return fmt.Errorf("inheriting deduplication ids: %w", e.err)
	}
	if !ep.machine.Inherited() {
		ep.input(now, lease.Input{Kind: lease.Inherit, Ancestors: e.from.ancestors})
		for _, ancestor := range e.from.ancestors {
			// A purge may have been told before there was an ancestor to know of it.
			ep.input(now, lease.Input{Kind: lease.Forget, Partition: ancestor.Partition, Upto: ep.lineage.knownPurge(ancestor.Partition)})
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

// seen tells the machine of ids of its ancestors.
func (ep *epoch) seen(ids []ancestorID) {
	for _, id := range ids {
		ep.machine.SeenAncestor(id.partition, id.key, id.at, id.offset)
	}
}

// knownPurge is up to where a partition is known to be purged.
func (l *lineage) knownPurge(partition int64) int64 {
	l.assignment.mu.Lock()
	defer l.assignment.mu.Unlock()
	return l.purged[partition]
}

// hearPurges tells the machine of purges of its ancestors that an earlier epoch was
// told of and could not journal any more.
func (ep *epoch) hearPurges(ctx context.Context) error {
	now := ep.now()
	waiting := ep.machine.Cursor() < ep.assignment.end(ep.owner.partition)
	for _, e := range ep.machine.Ancestors() {
		if !waiting && e.Last+deduplicationWindow.Milliseconds() <= now {
			continue // its ids matter to nothing that is still to come
		}
		upto, err := ep.lineage.purgeMark(ctx, e.Partition, ep.opening.leave)
		if err != nil {
			return err
		}
		ep.input(now, lease.Input{Kind: lease.Forget, Partition: e.Partition, Upto: upto})
	}
	return nil
}

// purgeMark tells up to where a partition is purged, as far as that can be known. It
// waits for an owner that is being opened, and calls waits before.
func (l *lineage) purgeMark(ctx context.Context, partition int64, waits func()) (int64, error) {
	for {
		l.assignment.mu.Lock()
		upto, known := l.purged[partition]
		finished, o, changed := l.assignment.partitions[partition].finished(), l.assignment.owners[partition], l.assignment.changed
		l.assignment.mu.Unlock()
		switch {
		case known:
			return upto, nil
		case finished:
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

// readPurgeMarks learns the mark of a finished partition from the journal, and with the same
// reading those of all other finished ones: each descendant asks for each of its ancestors.
func (l *lineage) readPurgeMarks(ctx context.Context, partition int64) error {
	select {
	case l.reading <- struct{}{}:
		defer func() { <-l.reading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	r := l.remote
	var keys []journal.Key
	l.assignment.mu.Lock()
	_, done := l.purged[partition]
	for id, p := range l.assignment.partitions {
		if _, known := l.purged[id]; !known && p.finished() && id%r.journalPartitions == partition%r.journalPartitions {
			keys = append(keys, r.journalKey(id))
		}
	}
	l.assignment.mu.Unlock()
	if done {
		return nil
	}
	all, err := journal.InspectAll(ctx, r.topics, r.journalTopic, partition%r.journalPartitions, keys)
	for i, found := range all {
		mark := int64(0) // of a journal whose beginning has been trimmed
		if m := lease.New(l.rules.config()); found.Err == nil && replayInto(m, found.Replay) == nil {
			mark = m.PurgeMark()
		}
		l.notePurge(keys[i].Partition, mark)
	}
	return err
}

// notePurge remembers up to where a partition is durably purged.
func (l *lineage) notePurge(partition, upto int64) {
	l.assignment.mu.Lock()
	defer l.assignment.mu.Unlock()
	l.purged[partition] = max(l.purged[partition], upto)
	l.window.forget(partition, upto)
	l.assignment.notify()
}

// inheritance is what the children of a partition inherit.
type inheritance struct {
	ancestors []lease.Ancestor
	known     knownIDs
}

// and adds what another partition leaves.
func (e inheritance) and(o inheritance) inheritance {
	return inheritance{append(e.ancestors, o.ancestors...), e.known.and(o.known)}
}

// inheritedFromAll is what a partition inherits of all its ancestors.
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

// inheritedFrom is what the children of a partition inherit: from its owner, or from its
// journal when it is finished and no owner here has loaded all of it.
func (l *lineage) inheritedFrom(ctx context.Context, partition int64) (before inheritance, err error) {
	l.assignment.mu.Lock()
	placed, o := l.assignment.partitions[partition], l.assignment.owners[partition]
	l.assignment.mu.Unlock()
	known, told := l.told(partition)
	// An owner that has finished the partition itself hears of its end in a moment.
	loaded := o != nil && o.serving.Load() && (told || placed.end > 0 && min(o.cursor.Load(), o.committed.Load()) >= placed.end)
	if !placed.finished() || loaded {
		if o == nil {
			return inheritance{}, errAncestorAbsent
		}
		return o.inheritance(ctx)
	}
	m, err := l.remote.inspectJournal(ctx, partition, l.rules.config())
	if err != nil {
		return inheritance{}, err
	}
	if !m.Inherited() { // it had no messages, and was never served
		if before, err = l.inheritedFromAll(ctx, partition); err != nil {
			return inheritance{}, err
		}
	}
	if !told {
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

// answerInheritRequest tells a child what it inherits, when that is durable and complete.
func (ep *epoch) answerInheritRequest(h *inheritRequest) {
	if !ep.ended {
		ep.inheritRequests = append(ep.inheritRequests, h)
		return
	}
	known, _ := ep.lineage.told(ep.owner.partition)
	h.inheritance = inheritance{ep.machine.Inheritance(ep.owner.partition), known}
	ep.pending.inheritRequests = append(ep.pending.inheritRequests, h)
}

// tellPurge tells the descendants of a purge that is durable. Those that have not
// inherited yet will learn of it then, and those whose epoch ends, with the next.
func (ep *epoch) tellPurge(upto int64) {
	if !ep.spec.FIFO {
		return
	}
	ep.lineage.notePurge(ep.owner.partition, upto)
	for _, child := range ep.assignment.descendants(ep.owner.partition) {
		child.post(event{kind: eventAncestorPurged, ancestor: ep.owner.partition, offset: upto})
	}
}

package consumer

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/consumer/lease"
)

// Each owner drops duplicates by the purge marks in its own journal. An owner with a lower mark than the window would
// drop a message that a send has taken for new. The window's marks are therefore spread to the descendants' journals
// before a purge responds, and before a send writes.

// everyPartition makes spreadMarks need all partitions.
func everyPartition(int64) bool { return true }

// marksVersion grows whenever an owner may come to lack a mark.
func (w *window) marksVersion() int64 { return w.marksRaised.Load() + w.ownersAdded.Load() }

// marksCall passes the marks of its ancestors to an owner. All who wait for them share it, so none may abandon it.
type marksCall struct {
	*call
	raised int64 // the window's marksRaised before the marks were read
}

// spreadMarks returns when each needed partition has the window's marks of its ancestors in its journal, or will
// inherit them from a journal that has them. Other partitions get them in the background if they are ready, so that
// later calls have nothing to do. A partition that had the marks already needs no append.
func (w *window) spreadMarks(ctx context.Context, needed func(partition int64) bool) error {
	if w.marksVersion() == w.marksSpread.Load() {
		return nil
	}
	_, err := w.spreadMarksAnew(ctx, needed)
	return err
}

// spreadMarksAnew is spreadMarks without its shortcut. It also returns the partitions that it has skipped, because
// their journals are corrupt.
func (w *window) spreadMarksAnew(ctx context.Context, needed func(partition int64) bool) (skipped []int64, err error) {
	version := w.marksVersion()
	raised := w.marksRaised.Load()
	if err := w.describeAfterMarks(ctx, raised); err != nil {
		return nil, err
	}
	if _, err := w.assignment.ready(ctx); err != nil && !errors.Is(err, ErrBroken) {
		return nil, err
	}
	complete := true
	var awaited []*marksCall
	for _, o := range w.assignment.all() {
		if c := o.marks.Load(); c != nil && c.raised >= raised && c.succeeded() {
			continue
		}
		inputs := w.forgetInputs(o.partition)
		switch {
		case len(inputs) == 0:
		case o.corrupt():
			skipped = append(skipped, o.partition)
		case needed(o.partition):
			if err := w.awaitInherited(ctx, o); err != nil {
				return nil, err
			}
			awaited = append(awaited, o.passMarks(raised, inputs))
		default:
			complete = false
			if o.serving.Load() && o.inherited.Load() {
				o.passMarks(raised, inputs)
			}
		}
	}
	for _, c := range awaited {
		select {
		case <-c.done:
		case <-ctx.Done():
		}
		if !c.succeeded() {
			return nil, fmt.Errorf("%w: a partition has not journaled a purge of its ancestors", ErrUnavailable)
		}
	}
	if complete {
		w.marksSpread.Store(version)
	}
	return skipped, nil
}

// describeAfterMarks returns when the topic has been described since marksRaised had a value. A partition may have
// split before its purge was durable, and the children may have inherited at another gateway.
func (w *window) describeAfterMarks(ctx context.Context, raised int64) error {
	if w.marksDescribed.Load() >= raised {
		return nil
	}
	if err := w.assignment.refresh(ctx); err != nil {
		return fmt.Errorf("%w: describing the topic after a purge: %s", w.assignment.rejection(), err.Error())
	}
	return nil
}

func (c *marksCall) succeeded() bool { return isClosed(c.done) && c.err == nil }

// passMarks sends marks to the owner, unless a call with those marks is in flight.
func (o *owner) passMarks(raised int64, inputs []lease.Input) *marksCall {
	if c := o.marks.Load(); c != nil && c.raised >= raised && !isClosed(c.done) {
		return c
	}
	c := &marksCall{call: newCall(inputs...), raised: raised}
	o.marks.Store(c)
	o.submit(c.call)
	return c
}

// restoreMarks passes the known marks of its ancestors to a machine that has inherited, before it loads a message.
func (ep *epoch) restoreMarks(ctx context.Context) error {
	if err := ep.lineage.readFinishedMarks(ctx, ep.machine.Ancestors()); err != nil {
		return err
	}
	for _, in := range ep.window.forgetInputs(ep.owner.partition) {
		ep.input(ep.now(), in)
	}
	return nil
}

// announcePurge passes a durable purge to the window and to the descendants, without waiting for them. It covers a
// purge whose caller has given up. It does not use passMarks, because a child that has not inherited completes the
// call without journaling the marks.
func (ep *epoch) announcePurge(upto int64) {
	ep.window.forget(ep.owner.partition, upto)
	for _, child := range ep.assignment.descendants(ep.owner.partition) {
		if inputs := ep.window.forgetInputs(child.partition); len(inputs) > 0 {
			child.submit(newCall(inputs...))
		}
	}
}

// forgetInputs returns the inputs that pass the marks of a partition's ancestors to its machine.
func (w *window) forgetInputs(partition int64) (inputs []lease.Input) {
	for _, ancestor := range w.assignment.ancestors(partition) {
		if mark := w.markOf(ancestor); mark > 0 {
			inputs = append(inputs, lease.Input{Kind: lease.Forget, Partition: ancestor, Upto: mark})
		}
	}
	return inputs
}

// awaitInherited waits while a partition reads its inheritance from journals and logs, because it can neither journal
// nor show a mark until then. It does not wait for the backlog of an ancestor whose owner has the marks.
func (w *window) awaitInherited(ctx context.Context, o *owner) error {
	var settled bool
	w.changes.await(ctx, func() bool {
		serving := o.serving.Load()
		settled = serving && (o.inherited.Load() || o.awaitsAncestor.Load() && w.ownersHoldMarks(o.partition))
		return settled || o.broken() != nil || w.assignment.of(o.partition) != o || w.assignment.stopped() != nil
	})
	if !settled {
		return fmt.Errorf("%w: partition %d is not served, or is still reading the deduplication IDs of its ancestors", ErrUnavailable, o.partition)
	}
	return nil
}

// ownersHoldMarks reports whether a partition can inherit all marks from its nearest unfinished ancestors. They cannot
// journal the mark of a finished partition below them.
func (w *window) ownersHoldMarks(partition int64) bool {
	for _, parent := range w.assignment.parents(partition) {
		placed, _, _ := w.assignment.lookup(parent)
		if placed.Finished() && (w.markOf(parent) > 0 || !w.ownersHoldMarks(parent)) {
			return false
		}
	}
	return true
}

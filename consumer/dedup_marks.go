package consumer

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
)

// A purge mark is the offset below which the deduplication IDs of a partition no longer count. The window has
// the highest mark that any journal has shown, but each owner drops duplicates by the marks in its own journal.
// An owner with a lower mark would drop a message that a send has taken for new. The window's marks are therefore
// spread to the descendants' journals before a purge responds, and before a send writes.

// forget notes that the messages of a partition below upto are purged.
func (w *window) forget(partition, upto int64) {
	w.marksMu.Lock()
	defer w.marksMu.Unlock()
	w.raiseMark(partition, upto)
}

// restoreMark is forget for a mark from a journal. If the mark is new, the sends in flight may have begun after
// the purge without knowing of it, so their proofs no longer count.
func (w *window) restoreMark(partition, upto int64) {
	w.marksMu.Lock()
	defer w.marksMu.Unlock()
	if w.raiseMark(partition, upto) {
		w.interrupts.Add(1)
	}
}

// raiseMark raises the mark of a partition, and reports whether it was lower. w.marksMu is held.
func (w *window) raiseMark(partition, upto int64) bool {
	if min(upto, coveredToEnd) <= w.coverage.markOf(partition) {
		return false
	}
	w.marksRaised.Add(1) // first, so that every send that sees the mark spreads it
	w.stripes.forget(partition, upto)
	w.coverage.purged(partition, upto)
	return true
}

// markOf returns the mark of a partition, after any change that is under way.
func (w *window) markOf(partition int64) int64 {
	w.marksMu.RLock()
	defer w.marksMu.RUnlock()
	return w.coverage.markOf(partition)
}

// noteMarks passes the marks of a partition and its ancestors to the window.
func (w *window) noteMarks(partition int64, m *lease.Machine) {
	for _, e := range append(m.Ancestors(), lease.Ancestor{Partition: partition, Purged: m.PurgeMark()}) {
		if e.Purged > 0 {
			w.notePurge()
			w.restoreMark(e.Partition, e.Purged)
		}
	}
}

// exchangeMarks gives an inheritance the marks that the window has, and the window those of the inheritance.
func (w *window) exchangeMarks(ancestors []lease.Ancestor) {
	for i := range ancestors {
		e := &ancestors[i]
		if e.Purged > w.markOf(e.Partition) {
			w.notePurge()
			w.restoreMark(e.Partition, e.Purged)
		}
		e.Purged = max(e.Purged, w.markOf(e.Partition))
	}
}

// spreadNewMarks is spreadMarks, unless that has succeeded since a mark was last raised.
func (w *window) spreadNewMarks(ctx context.Context) error {
	if w.marksSpread.Load() == w.marksRaised.Load() {
		return nil
	}
	return w.spreadMarks(ctx)
}

// spreadMarks returns when each partition has the window's marks of its ancestors in its journal, or will inherit
// them from a journal that has them. It needs no append for a partition that had them already.
func (w *window) spreadMarks(ctx context.Context) error {
	raised := w.marksRaised.Load()
	if _, err := w.assignment.ready(ctx); err != nil {
		return err
	}
	// An owner that is added later finds the marks when it inherits.
	calls := make(map[*owner]*call)
	for _, o := range w.assignment.all() {
		inputs := w.forgetInputs(o.partition)
		if len(inputs) == 0 || errors.Is(o.broken(), journal.ErrDamaged) {
			continue
		}
		if err := w.awaitInherited(ctx, o); err != nil {
			return err
		}
		calls[o] = newCall(inputs...)
	}
	for o, c := range calls {
		if !o.post(event{kind: eventCall, call: c}) {
			return ErrUnavailable
		}
	}
	for _, c := range calls {
		if err := c.wait(ctx); err != nil {
			return err
		}
	}
	w.marksSpread.Store(raised)
	return nil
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
// nor show a mark until then. It does not wait for an ancestor's backlog: that ancestor's owner has the marks.
func (w *window) awaitInherited(ctx context.Context, o *owner) error {
	var settled bool
	w.changes.await(ctx, func() bool {
		serving := o.serving.Load()
		settled = serving && (o.inherited.Load() || o.awaitsAncestor.Load())
		return settled || o.broken() != nil || w.assignment.of(o.partition) != o || w.assignment.stopped() != nil
	})
	if !settled {
		return fmt.Errorf("%w: partition %d is not served, or is still reading the deduplication IDs of its ancestors", ErrUnavailable, o.partition)
	}
	return nil
}

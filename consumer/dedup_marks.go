package consumer

import (
	"context"
	"fmt"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
)

// A purge mark is the offset below which the deduplication IDs of a partition no longer count. The window has
// the highest mark that any journal has shown.

// forget notes that this process has purged the messages of a partition below upto.
func (w *window) forget(partition, upto int64) {
	w.marksMu.Lock()
	defer w.marksMu.Unlock()
	w.marksRaised.Add(1) // Even a purge that raises no mark must look for new descendants.
	w.raiseMark(partition, upto)
}

// restoreMark is forget for a mark from a journal. If the mark is new, the sends in flight may have begun after
// the purge without knowing of it, so their proofs no longer count.
func (w *window) restoreMark(partition, upto int64) {
	w.marksMu.Lock()
	defer w.marksMu.Unlock()
	if w.raiseMark(partition, upto) {
		w.interrupts.Add(1)
		w.assignment.beginRefresh() // The next send would otherwise have to wait for it.
	}
}

// restoreNewMark is restoreMark for a mark that the window may have already. The server may know the IDs below a new one.
func (w *window) restoreNewMark(partition, upto int64) {
	if min(upto, coveredToEnd) > w.markOf(partition) {
		w.notePurge()
		w.restoreMark(partition, upto)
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
	if mark := m.PurgeMark(); mark > 0 {
		w.notePurge()
		w.restoreMark(partition, mark)
	}
	for _, e := range m.Ancestors() {
		if e.Purged > 0 && marksMatter(e.Last) {
			w.notePurge()
			w.restoreMark(e.Partition, e.Purged)
		}
	}
}

// marksMatter reports whether a message with this write time can be the original of one in the window. The window
// takes the mark of an ancestor from a journal only if its last message can.
func marksMatter(written int64) bool {
	return time.Since(millis(written)) < 2*deduplicationWindow
}

// exchangeMarks gives an inheritance the marks that the window has, and the window those of the inheritance.
func (w *window) exchangeMarks(ancestors []lease.Ancestor) {
	for i := range ancestors {
		e := &ancestors[i]
		if marksMatter(e.Last) {
			w.restoreNewMark(e.Partition, e.Purged)
		}
		e.Purged = max(e.Purged, w.markOf(e.Partition))
	}
}

// readFinishedMarks passes the marks of finished ancestors from their journals to the window, if their IDs can still
// matter. A purge that has failed may have reached no other journal.
func (l *lineage) readFinishedMarks(ctx context.Context, ancestors []lease.Ancestor) error {
	for _, e := range ancestors {
		placed, _, _ := l.assignment.lookup(e.Partition)
		if !marksMatter(e.Last) || e.Purged >= placed.End || !placed.Finished() {
			continue
		}
		if err := l.readMarks(ctx, e.Partition); err != nil {
			return fmt.Errorf("reading the purge mark of partition %d: %w", e.Partition, err)
		}
	}
	return nil
}

// readMarks reads the mark of a finished partition, once. The same read covers all other finished partitions,
// because each descendant asks for each of its ancestors.
func (l *lineage) readMarks(ctx context.Context, partition int64) error {
	select {
	case l.reading <- struct{}{}:
		defer func() { <-l.reading }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if l.marksRead[partition] {
		return nil
	}
	r := l.client
	var keys []journal.Key
	for _, id := range l.assignment.finished() {
		if !l.marksRead[id] && r.journalPartition(id) == r.journalPartition(partition) {
			keys = append(keys, r.journalKey(id))
		}
	}
	all, err := journal.InspectAll(ctx, r.topics, r.journalTopic, r.journalPartition(partition), keys)
	for i, found := range all {
		l.marksRead[keys[i].Partition] = true
		// The start of the journal may have been trimmed.
		if m := lease.New(l.rules.config()); found.Err == nil && recoverInto(m, found.Replay) == nil {
			l.window.restoreNewMark(keys[i].Partition, m.PurgeMark())
		}
	}
	return err
}

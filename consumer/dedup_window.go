package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// A queue has one deduplication window for sends. It is complete when it holds the last five minutes
// of every partition, including partitions that are finished, that wait for a parent, or whose journal
// cannot be opened. Reservations wait until then. An owner loads its own partition when it starts.
// The session loads the partitions that have no owner or a failed one.

// window is the deduplication window of a FIFO queue and the means to fill it.
type window struct {
	*deduplicator
	rules      *rules
	client     *topicClient
	assignment *assignment
	log        *slog.Logger
	loaded     map[int64]bool // partitions whose last five minutes are loaded; assignment.mu guards it
}

func newWindow(p *parts) *window {
	return &window{newDeduplicator(p.ids, p.metrics), p.rules, p.client, p.assignment, p.log, make(map[int64]bool)}
}

func (w *window) reset() {
	w.assignment.mu.Lock()
	defer w.assignment.mu.Unlock()
	clear(w.loaded)
}

// covered reports whether the window holds all partitions. assignment.mu is held.
func (w *window) covered() bool {
	for id := range w.assignment.partitions {
		if !w.loaded[id] {
			return false
		}
	}
	return w.assignment.partitions != nil
}

// cover notes that the window holds a partition's last five minutes.
func (w *window) cover(partition int64) {
	w.assignment.mu.Lock()
	defer w.assignment.mu.Unlock()
	w.loaded[partition] = true
	w.assignment.notify()
}

// uncover notes that others may have written to a partition meanwhile.
func (w *window) uncover(partition int64) {
	w.assignment.mu.Lock()
	defer w.assignment.mu.Unlock()
	delete(w.loaded, partition)
	w.assignment.view = nil
}

// awaitComplete waits until the window is complete.
func (w *window) awaitComplete(ctx context.Context) error {
	for {
		w.assignment.mu.Lock()
		complete, final, changed := w.covered(), w.assignment.final, w.assignment.changed
		w.assignment.mu.Unlock()
		switch {
		case final != nil:
			return final
		case complete:
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%w: the deduplication window is still loading", ErrUnavailable)
		}
	}
}

// fill loads the window of partitions that no owner loads, until ctx ends.
func (w *window) fill(ctx context.Context) {
	var line repeats.Line
	for attempt := 0; ; {
		partition, found, changed := w.uncovered()
		if !found {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				return
			}
		}
		err := w.loadWindow(ctx, partition)
		if err == nil {
			w.cover(partition)
			attempt = 0
			line.Over()
			continue
		}
		if ctx.Err() != nil {
			return
		}
		if line.News(err) {
			w.log.Warn("failed to read deduplication IDs", slog.Any("error", err), slog.Int64("partition", partition), slog.Int("attempt", attempt))
		}
		if !retry.Wait(ctx, backOff(attempt), nil) {
			return
		}
		attempt++
	}
}

// uncovered finds a partition that the window lacks and no owner is about to load. Owners
// bring the IDs of their ancestors, so finished partitions wait until all are open.
func (w *window) uncovered() (partition int64, found bool, changed <-chan struct{}) {
	w.assignment.mu.Lock()
	defer w.assignment.mu.Unlock()
	allServed := w.assignment.allServed()
	for id := range w.assignment.partitions {
		if w.loaded[id] {
			continue
		}
		o := w.assignment.owners[id]
		if o == nil && allServed || o != nil && o.broken() != nil {
			return id, true, w.assignment.changed
		}
	}
	return 0, false, w.assignment.changed
}

// loadWindow reads the last five minutes of a partition without a claim to it.
func (w *window) loadWindow(ctx context.Context, partition int64) error {
	end, err := w.client.source(partition).End(ctx)
	if err != nil || end == 0 {
		return err
	}
	since := time.Now().Add(-deduplicationWindow)
	last, ok, err := w.client.source(partition).At(ctx, end-1)
	if err != nil || !ok || last.WriteTime <= since.Add(-ydb.TransactionSlack).UnixMilli() {
		return err
	}
	m, err := w.client.inspectJournal(ctx, partition, w.rules.config())
	switch {
	case errors.Is(err, journal.ErrDamaged):
		m = lease.New(w.rules.config()) // rely on the log alone
	case err != nil:
		return err
	}
	return w.readWindow(ctx, partition, w.noteWindow(partition, m), backlogRuns(m), m.Duplicate)
}

// noteWindow adds the IDs that a partition's machine knows to the window, and returns the offset from
// which the log must be read.
func (w *window) noteWindow(partition int64, m *lease.Machine) (from int64) {
	w.noteMarks(partition, m)
	if !m.KnowsIDs() {
		return m.PurgeMark()
	}
	since := time.Now().Add(-deduplicationWindow).UnixMilli()
	m.EachID(func(key lease.Hash, at, offset int64) {
		if at > since {
			w.add(key, at, partition, offset)
		}
	})
	return m.Judged()
}

// readWindow adds the last five minutes of a partition's messages from an offset on to the window, in
// order. It takes the journaled runs as they are and reads the rest from the log, skipping known
// duplicates.
func (w *window) readWindow(ctx context.Context, partition, from int64, runs [][]lease.BacklogID, duplicate func(offset int64) bool) error {
	source, since := w.client.source(partition), time.Now().Add(-deduplicationWindow)
	var p headerReader
	add := func(msg *ydb.Message) {
		if key := p.deduplicationKey(w.rules, msg); key != (lease.Hash{}) && !duplicate(msg.Offset) && msg.WriteTime > since.UnixMilli() {
			w.add(key, msg.WriteTime, partition, msg.Offset)
		}
	}
	for _, run := range runs {
		if err := source.Since(ctx, from, since, run[0].Offset, add); err != nil {
			return err
		}
		for _, id := range run {
			if id.Time > since.UnixMilli() {
				w.add(id.Hash, id.Time, partition, id.Offset)
			}
		}
		from = run[len(run)-1].Offset + 1
	}
	return source.Tail(ctx, from, since, add)
}

// neverDuplicate is the duplicate test for messages that were never loaded: none is a known duplicate.
func neverDuplicate(int64) bool { return false }

// loadWindow adds the last five minutes of the partition to the queue's window. The IDs that the
// machine knows are added immediately. The unloaded rest of the log is read in the background.
func (ep *epoch) loadWindow() {
	o := ep.owner
	from, runs := o.window.noteWindow(o.partition, ep.machine), backlogRuns(ep.machine)
	ep.noteAncestorWindows()
	ep.spawn(func(ctx context.Context) {
		var line repeats.Line
		for attempt := 0; ; attempt++ {
			err := o.window.readWindow(ctx, o.partition, from, runs, neverDuplicate)
			if err == nil {
				o.window.cover(o.partition)
				return
			}
			if ctx.Err() != nil {
				return
			}
			if line.News(err) {
				o.log.Warn("failed to read deduplication IDs", slog.Any("error", err), slog.Int("attempt", attempt))
			}
			if !retry.Wait(ctx, backOff(attempt), nil) {
				return
			}
		}
	})
}

// noteMarks passes the purge marks of a partition and its ancestors to the window.
func (w *window) noteMarks(partition int64, m *lease.Machine) {
	now := time.Now().UnixMilli()
	if mark := m.PurgeMark(); mark > 0 {
		w.forget(partition, mark)
		w.purgedBefore(now)
	}
	for _, e := range m.Ancestors() {
		if e.Purged > 0 {
			w.forget(e.Partition, e.Purged)
			w.purgedBefore(now)
		}
	}
}

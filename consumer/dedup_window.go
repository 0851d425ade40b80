package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/consumer/internal/topology"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// A queue has one deduplication window for sends. It is complete when it holds the last five minutes
// of every partition, including partitions that are finished, that wait for a parent, or whose journal
// cannot be opened. Reservations wait until then. An owner loads its own partition when it starts.
// The session loads the partitions that have no owner or a failed one.

// window is the deduplication window of a FIFO queue and the means to fill it.
type window struct {
	*stripes
	rules      *rules
	client     *topicClient
	assignment *assignment
	ownership  *ownership
	log        *slog.Logger
	changes    *broadcast // the assignment's; also notified when a partition is loaded

	loadedMu sync.Mutex
	loaded   map[int64]bool // by known partition: whether its last five minutes are loaded
	filled   atomic.Bool    // all of them are, which spares each send the lock

	// marksMu is held to change purge marks. A scan shares it between judging a message and adding its ID.
	marksMu        sync.RWMutex
	marksRaised    atomic.Int64 // grows with each purge, and whenever a purge mark is raised
	ownersAdded    atomic.Int64 // counts the owners that were created or have recovered from a failure
	marksSpread    atomic.Int64 // the last marksVersion for which all owners had the marks
	marksDescribed atomic.Int64 // a value of marksRaised after which the topic was described

	coverage   coverages
	opened     atomic.Bool  // an epoch has begun
	sent       atomic.Bool  // Queue.Send or Queue.Reserve has been called
	interrupts atomic.Int64 // counts the epochs that have ended, and the purges that were learned from a journal
	restores   atomic.Int64 // counts the times that IDs were taken from a journal, which omits those of duplicates
}

// windowHistory is a copy of a window's counters.
type windowHistory struct{ interrupts, restores int64 }

func (w *window) history() windowHistory {
	return windowHistory{interrupts: w.interrupts.Load(), restores: w.restores.Load()}
}

func (w *window) reset() {
	w.loadedMu.Lock()
	defer w.loadedMu.Unlock()
	clear(w.loaded)
	w.filled.Store(false)
}

// expect registers the topic's partitions. An empty one has nothing to load.
func (w *window) expect(partitions topology.Map) {
	w.loadedMu.Lock()
	defer w.loadedMu.Unlock()
	for id, p := range partitions {
		if _, known := w.loaded[id]; !known {
			w.loaded[id] = p.End == 0 || !w.rules.FIFO
			w.filled.Store(false)
		}
	}
}

// cover notes that the window holds a partition's last five minutes.
func (w *window) cover(partition int64) {
	w.loadedMu.Lock()
	defer w.loadedMu.Unlock()
	w.loaded[partition] = true
	w.changes.notify()
}

// uncover notes that others may have written to a partition meanwhile.
func (w *window) uncover(partition int64) {
	w.loadedMu.Lock()
	defer w.loadedMu.Unlock()
	if w.loaded[partition] {
		w.loaded[partition] = false
		w.filled.Store(false)
	}
}

// interrupt notes that the epoch of a partition has ended.
func (w *window) interrupt(partition int64) {
	w.uncover(partition)
	w.interrupts.Add(1)
	w.beginDoubt()
}

// missing returns the partitions that the window lacks. complete is false until the topic is described.
func (w *window) missing() (partitions []int64, complete bool) {
	w.loadedMu.Lock()
	defer w.loadedMu.Unlock()
	for id, loaded := range w.loaded {
		if !loaded {
			partitions = append(partitions, id)
		}
	}
	complete = len(partitions) == 0 && len(w.loaded) > 0
	w.filled.Store(complete)
	return partitions, complete
}

// awaitComplete waits until the window is complete or the queue is stopped.
func (w *window) awaitComplete(ctx context.Context) (err error) {
	if w.filled.Load() {
		return nil
	}
	decided := w.changes.await(ctx, func() bool {
		if _, complete := w.missing(); complete {
			return true
		}
		err = w.assignment.stopped()
		return err != nil
	})
	if !decided {
		return fmt.Errorf("%w: the deduplication window is still loading", ErrUnavailable)
	}
	return err
}

// fill loads the window of partitions that no owner loads, until ctx ends. Owners bring the IDs of
// their ancestors, so finished partitions wait until all others are open.
func (w *window) fill(ctx context.Context) {
	retries := retrier{log: w.log, message: "failed to read deduplication IDs"}
	var partition int64
	find := func() (found bool) {
		missing, _ := w.missing()
		partition, found = w.assignment.unattended(missing)
		return found
	}
	for w.changes.await(ctx, find) {
		if err := w.loadWindow(ctx, partition); err == nil {
			w.cover(partition)
			retries.succeeded()
		} else if !retries.failed(ctx, err, nil, slog.Int64("partition", partition)) {
			return
		}
	}
}

// loadWindow reads the last five minutes of a partition that has no working owner.
func (w *window) loadWindow(ctx context.Context, partition int64) error {
	placed, _, _ := w.assignment.lookup(partition)
	end, err := w.client.source(partition).End(ctx)
	if err != nil {
		return err
	}
	if end == 0 {
		w.coverRead(partition, placed, end)
		return nil
	}
	since := time.Now().Add(-deduplicationWindow)
	last, err := w.client.random(partition).At(ctx, end-1)
	if err != nil {
		return err
	}
	if last == nil || last.WriteTime <= since.Add(-ydb.TransactionSlack).UnixMilli() {
		w.coverRead(partition, placed, end)
		return nil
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
	w.restores.Add(1)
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
	placed, _, _ := w.assignment.lookup(partition)
	end := max(from, placed.End)
	head := w.newScan(partition, w.assignment.ancestors, duplicate)
	tail := w.newScan(partition, w.assignment.ancestors, duplicate)
	tailFrom := from
	if len(runs) > 0 {
		tailFrom = endOf(runs[len(runs)-1])
		tail.holding = true
	}
	// The tail is read alongside the gaps, so that both wait for the read quota only once.
	g, reading := errgroup.WithContext(ctx)
	g.Go(func() error {
		return w.client.source(partition).Tail(reading, tailFrom, millis(tail.since), func(m *ydb.Message) {
			tail.read(m)
			end = max(end, m.Offset+1)
		})
	})
	g.Go(func() error { return w.readRuns(reading, head, from, runs) })
	if err := g.Wait(); err != nil {
		return err
	}
	if err := tail.finish(ctx); err != nil {
		return err
	}
	w.coverRead(partition, placed, max(end, tailFrom))
	return nil
}

// coverRead covers a partition that was read to its end. placed is how it was described before the read.
func (w *window) coverRead(partition int64, placed topology.Partition, end int64) {
	if !placed.Active {
		end = coveredToEnd
	}
	w.coverage.of(partition).add(0, end)
}

// readRuns passes the journaled runs to a scan, and the messages from an offset on that lie between them.
func (w *window) readRuns(ctx context.Context, scan *idScan, from int64, runs [][]lease.BacklogID) error {
	for _, run := range runs {
		err := w.client.random(scan.partition).Since(ctx, from, run[0].Offset, millis(scan.since), func(m *ydb.Message) bool {
			scan.read(m)
			return true
		})
		if err != nil {
			return err
		}
		for _, id := range run {
			scan.add(id)
		}
		from = endOf(run)
	}
	return scan.finish(ctx)
}

// endOf returns the offset after a run.
func endOf(run []lease.BacklogID) int64 { return run[len(run)-1].Offset + 1 }

// loadWindow adds the last five minutes of the partition to the queue's window. The IDs that the
// machine knows are added immediately. The unloaded rest of the log is read in the background.
func (ep *epoch) loadWindow() {
	o := ep.owner
	ep.noteFormerOwner()
	ep.window.noteBacklog(ep.window.coverage.of(o.partition), ep.waiting)
	from := ep.window.noteWindow(o.partition, ep.machine)
	runs := backlogRuns(ep.machine)
	ep.noteAncestorWindows()
	ep.spawn(func(ctx context.Context) {
		retries := retrier{log: ep.log, message: "failed to read deduplication IDs"}
		for {
			err := ep.window.readWindow(ctx, o.partition, from, runs, neverDuplicate)
			if err == nil {
				ep.window.cover(o.partition)
				ep.window.follow(ctx, o.partition)
				return
			}
			if !retries.failed(ctx, err, nil) {
				return
			}
		}
	})
}

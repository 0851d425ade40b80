package consumer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// A complete window can still lack a message: a former owner, a mover or a Topic API writer may have
// stored it since, or a send whose outcome was unknown. A send is therefore confirmed only when the
// window covers every offset in front of its message. Offsets are covered when the owner loads them,
// when this process's own writes to them are acknowledged, when a send reads them, or when a send has
// shown that no other send can have stored them (dedup_foreign.go).

const (
	// gapWait is how long a send waits for other acknowledgements and for the readahead before it reads
	// the offsets in front of its message itself.
	gapWait = 50 * time.Millisecond
	// ackWait is how long it waits for other acknowledgements alone. They arrive in order, so this covers
	// only the scheduling of their goroutines.
	ackWait = time.Millisecond
	// coveredToEnd is the coverage of a split partition that is covered entirely.
	coveredToEnd = codec.MaxCheckedOffset
)

// coverages holds the coverage of each partition of a queue. The zero value is ready for use.
type coverages struct {
	mu          sync.RWMutex
	byPartition map[int64]*coverage
	lastPurged  atomic.Int64 // the highest partition that has a purge mark
	// doubt lasts while a send that this process does not track may have been stored, or may yet be.
	doubt period
}

func (s *coverages) of(partition int64) *coverage {
	s.mu.RLock()
	c := s.byPartition[partition]
	s.mu.RUnlock()
	if c != nil {
		return c
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byPartition == nil {
		s.byPartition = make(map[int64]*coverage)
	}
	if s.byPartition[partition] == nil {
		s.byPartition[partition] = &coverage{reading: make(chan struct{}, 1)}
	}
	return s.byPartition[partition]
}

// purged records the durable purge mark of a partition.
func (s *coverages) purged(partition, mark int64) {
	if mark == 0 {
		return
	}
	s.of(partition).purged(mark)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastPurged.Store(max(s.lastPurged.Load(), partition))
}

// markOf returns the durable purge mark of a partition.
func (s *coverages) markOf(partition int64) int64 {
	mark, _ := s.of(partition).bounds()
	return mark
}

// withdraw makes sends read the offsets again at which a message may be stored whose ID was not recorded. Those
// begin at an offset of one partition, and include the partitions that the sender's layout lacked.
func (w *window) withdraw(from position, layout *partition.Map) {
	w.beginDoubt() // first, so that no send skips these offsets again
	s := &w.coverage
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id, c := range s.byPartition {
		if _, listed := layout.Info(id); !listed {
			c.withdraw(0)
		} else if id == from.partition {
			c.withdraw(from.offset)
		}
		c.ancestorsCovered.Store(false)
	}
}

// coverage says which messages of one partition the window knows.
type coverage struct {
	reading          chan struct{} // held while a send reads the partition
	ancestorsCovered atomic.Bool
	backlogged       atomic.Bool // the owner's readahead is full, lags or has not begun
	shared           period      // lasts while sends find messages of others in front of theirs

	mu      sync.Mutex
	upto    int64   // every offset below it is covered or purged
	mark    int64   // every offset below it is durably purged
	own     []int64 // the acknowledged offsets above upto, ascending
	waiters []*catchUp
	// The offsets of all IDs that scans have read from the log lie in [scannedFrom, scannedTo).
	scannedFrom, scannedTo int64
}

// noteScanned records that a scan has read the ID at an offset.
func (c *coverage) noteScanned(offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.scannedTo == 0 || offset < c.scannedFrom {
		c.scannedFrom = offset
	}
	c.scannedTo = max(c.scannedTo, offset+1)
}

// mayBeScanned reports whether the window may have the ID at an offset from a scan.
func (c *coverage) mayBeScanned(offset int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.scannedFrom <= offset && offset < c.scannedTo
}

// bounds returns the purge mark, and the offset below which everything is covered.
func (c *coverage) bounds() (mark, upto int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mark, c.upto
}

// add covers the offsets [from, to), unless offsets in front of them are missing.
func (c *coverage) add(from, to int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if from <= c.upto {
		c.advance(to)
	}
}

// purged covers the offsets below a durable purge mark.
func (c *coverage) purged(mark int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mark = max(c.mark, min(mark, coveredToEnd))
	c.advance(c.mark)
}

// wrote covers the offset of a message whose ID is reserved.
func (c *coverage) wrote(offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if offset > c.upto {
		at, _ := slices.BinarySearch(c.own, offset)
		c.own = slices.Insert(c.own, at, offset)
		return
	}
	c.advance(offset + 1)
}

// skip covers the offsets below upto without their IDs, and reports whether it could.
func (c *coverage) skip(upto int64, doubt *period) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if doubt.lasts() {
		return false
	}
	c.advance(upto)
	return true
}

func (c *coverage) withdraw(offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.own = slices.DeleteFunc(c.own, func(own int64) bool { return own == offset })
	c.upto = max(c.mark, min(c.upto, offset))
}

// advance covers the offsets below to, and wakes the sends that have waited for them. c.mu is held.
func (c *coverage) advance(to int64) {
	if to <= c.upto {
		return
	}
	c.upto = to
	n := 0
	for n < len(c.own) && c.own[n] <= c.upto {
		c.upto = max(c.upto, c.own[n]+1)
		n++
	}
	c.own = slices.Delete(c.own, 0, n)
	c.waiters = slices.DeleteFunc(c.waiters, func(w *catchUp) bool {
		passed := w.offset <= c.upto
		if passed {
			close(w.passed)
		}
		return passed
	})
}

// watch returns a waiter for the offsets below upto, or nil if they are covered.
func (c *coverage) watch(upto int64) *catchUp {
	c.mu.Lock()
	defer c.mu.Unlock()
	if upto <= c.upto {
		return nil
	}
	w := &catchUp{offset: upto, passed: make(chan struct{})}
	c.waiters = append(c.waiters, w)
	return w
}

func (c *coverage) unwatch(w *catchUp) {
	if isClosed(w.passed) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiters = slices.DeleteFunc(c.waiters, func(other *catchUp) bool { return other == w })
}

// awaitCoverage returns when the window covers a partition's offsets below upto. It reads those that are
// still missing after the given wait.
func (w *window) awaitCoverage(ctx context.Context, partition, upto int64, ancestorsOf ancestorFunc, wait time.Duration) error {
	c := w.coverage.of(partition)
	waiter := c.watch(upto)
	if waiter == nil {
		return nil
	}
	defer c.unwatch(waiter)
	retry.Wait(ctx, wait, waiter.passed)
	if !isClosed(waiter.passed) {
		c.shared.extend(sharedFor)
	}
	for !isClosed(waiter.passed) {
		select {
		case <-waiter.passed:
		case <-ctx.Done():
			return fmt.Errorf("%w: earlier messages of partition %d are still being read", ErrUnavailable, partition)
		case c.reading <- struct{}{}:
			err := w.readGap(ctx, partition, upto, ancestorsOf)
			<-c.reading
			if err != nil {
				return fmt.Errorf("%w: reading earlier messages of partition %d: %s", ErrUnavailable, partition, err.Error())
			}
		}
	}
	return nil
}

// readGap reads the uncovered messages below upto. Its progress is kept if it fails.
func (w *window) readGap(ctx context.Context, partition, upto int64, ancestorsOf ancestorFunc) error {
	c := w.coverage.of(partition)
	_, from := c.bounds()
	scan := w.newScan(partition, ancestorsOf, neverDuplicate)
	err := w.client.random(partition).Since(ctx, from, upto, millis(scan.since), func(m *ydb.Message) bool {
		scan.read(m)
		if !scan.holding {
			c.add(from, m.Offset+1)
		}
		return true
	})
	if err == nil {
		err = scan.finish(ctx)
	}
	if err == nil {
		c.add(from, upto)
	}
	return err
}

// skipFunc tries to cover a partition's offsets below upto without reading them, and reports whether it has.
type skipFunc func(ctx context.Context, partition, upto int64) bool

// coverAncestors returns when the window covers the ancestors of a partition to their ends.
func (w *window) coverAncestors(ctx context.Context, partition int64, ancestorsOf ancestorFunc, skip skipFunc) error {
	c := w.coverage.of(partition)
	if c.ancestorsCovered.Load() {
		return nil
	}
	for _, id := range slices.Sorted(slices.Values(ancestorsOf(partition))) {
		ancestor := w.coverage.of(id)
		if _, upto := ancestor.bounds(); upto >= coveredToEnd {
			continue
		}
		end, err := w.client.source(id).End(ctx)
		if err != nil {
			return fmt.Errorf("%w: finding the end of partition %d: %s", ErrUnavailable, id, err.Error())
		}
		if !skip(ctx, id, end) {
			if err := w.awaitCoverage(ctx, id, end, ancestorsOf, 0); err != nil {
				return err
			}
		}
		ancestor.add(end, coveredToEnd)
	}
	c.ancestorsCovered.Store(true)
	return nil
}

// coverLoaded covers the offsets below upto, which the machine has passed. The offsets that it has
// skipped for a purge are not covered until that purge is durable.
func (ep *epoch) coverLoaded(upto int64) {
	if !ep.spec.FIFO {
		return
	}
	c := ep.window.coverage.of(ep.owner.partition)
	if mark, _ := c.bounds(); mark >= ep.machine.PurgeMark() {
		c.add(0, upto)
	}
	lagging := ep.now()-ep.machine.Written() > followInterval.Milliseconds()
	ep.window.noteBacklog(c, lagging || ep.want() == 0)
}

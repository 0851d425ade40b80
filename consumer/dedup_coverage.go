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
)

// A complete window can still lack a message: a former owner, a mover or a Topic API writer may have
// stored it since, or a send whose outcome was unknown. A send is therefore confirmed only when the
// window covers every offset in front of its message. Offsets are covered when the owner loads them,
// when this process's own writes to them are acknowledged, or when a send reads them.

const (
	// gapWait is how long a send waits for other acknowledgements and for the readahead before it reads
	// the offsets in front of its message itself.
	gapWait = 50 * time.Millisecond
	// coveredToEnd is the coverage of a split partition that is covered entirely.
	coveredToEnd = codec.MaxCheckedOffset
)

// coverages holds the coverage of each partition of a queue. The zero value is ready for use.
type coverages struct {
	mu          sync.RWMutex
	byPartition map[int64]*coverage
	lastPurged  atomic.Int64 // the highest partition that has a purge mark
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

// withdraw undoes coverage.wrote for a message whose ID was not recorded, so that it is read again.
func (s *coverages) withdraw(partition, offset int64) {
	s.of(partition).withdraw(offset)
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, c := range s.byPartition {
		c.ancestorsCovered.Store(false)
	}
}

// coverage says which messages of one partition the window knows.
type coverage struct {
	reading          chan struct{} // held while a send reads the partition
	ancestorsCovered atomic.Bool

	mu      sync.Mutex
	upto    int64   // every offset below it is covered or purged
	mark    int64   // every offset below it is durably purged
	own     []int64 // the acknowledged offsets above upto, ascending
	waiters []*catchUp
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

// coverAncestors returns when the window covers the ancestors of a partition to their ends.
func (w *window) coverAncestors(ctx context.Context, partition int64, ancestorsOf ancestorFunc) error {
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
		if err := w.awaitCoverage(ctx, id, end, ancestorsOf, 0); err != nil {
			return err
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
}

package fanout

import (
	"context"
	"runtime"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

const (
	// DefaultBytes is the default size of a Budget.
	DefaultBytes = 256 << 20
	// A write holds its records twice, because they are encoded, and writeOverhead bytes for its
	// goroutines and sessions.
	writeCopies, writeOverhead = 2, 32 << 10
	// While memory is plentiful, a write may take one part in spareWrites of what is spare.
	spareWrites = 32
)

// Budget bounds the memory and the CPUs that all deliveries of a gateway use. Half of the memory is
// for publications that were read, and half for writes. Writes shrink as more workers compete, so that
// a write of an ordinary size does not wait for memory.
type Budget struct {
	cache cache

	writes     *semaphore.Weighted
	writeBytes int64 // the size of writes
	// oversized limits the part of writes that slow queues hold for records above their share. Such a
	// write cannot shrink, and holds its memory for long.
	oversized *semaphore.Weighted
	reserved  atomic.Int64 // bytes of writes
	workers   atomic.Int64 // that are running

	// Publications are held outside the cache only while one of these slots is. Costly filters have
	// their own, so that they do not delay other subscriptions.
	converting, filtering *semaphore.Weighted
}

// NewBudget returns a Budget of the given bytes.
func NewBudget(bytes int64) *Budget {
	cpus := int64(runtime.GOMAXPROCS(0))
	b := &Budget{
		writes: semaphore.NewWeighted(bytes / 2), writeBytes: bytes / 2, oversized: semaphore.NewWeighted(bytes / 4),
		converting: semaphore.NewWeighted(cpus), filtering: semaphore.NewWeighted(max(1, cpus/2)),
	}
	b.cache.limit = bytes / 2
	return b
}

// Used returns the bytes in use.
func (b *Budget) Used() int64 { return b.cache.size() + b.reserved.Load() }

// share returns an equal part of the free memory for each worker.
func (b *Budget) share() int64 {
	return (b.writeBytes - b.reserved.Load()) / max(1, b.workers.Load())
}

// fairRunBytes returns how many bytes of records a write within half of its share has.
func (b *Budget) fairRunBytes() int {
	return int(min(b.share()/2, b.writeBytes/spareWrites)/writeCopies + 1)
}

// spareRunBytes returns how many bytes of records a quick write may have beyond its share. It leaves out the last
// quarter of the memory, so no number of queues that turn slow exhausts it with long runs.
func (b *Budget) spareRunBytes() int {
	spare := b.writeBytes/4*3 - b.reserved.Load()
	return int(spare / spareWrites / writeCopies)
}

// reservation is the memory of one write.
type reservation struct {
	budget    *Budget
	bytes     int64
	oversized bool // the bytes also count against Budget.oversized
}

// request returns the reservation that a write of records of the given size needs.
func (b *Budget) request(size int, slow bool) reservation {
	bytes := min(int64(writeCopies*size+writeOverhead), b.writeBytes/2)
	return reservation{budget: b, bytes: bytes, oversized: slow && bytes > b.share()}
}

// tryCover makes the reservation cover a write, if that is possible without waiting.
func (r *reservation) tryCover(size int, slow bool) bool {
	b := r.budget
	wanted := b.request(size, slow)
	if wanted.bytes <= r.bytes {
		return true
	}
	r.free()
	if wanted.oversized && !b.oversized.TryAcquire(wanted.bytes) {
		return false
	}
	if !b.writes.TryAcquire(wanted.bytes) {
		wanted.freeOversized()
		return false
	}
	b.reserved.Add(wanted.bytes)
	*r = wanted
	return true
}

// await frees the reservation, and waits for one that covers a write.
func (r *reservation) await(ctx context.Context, size int, slow bool) error {
	r.free()
	b := r.budget
	wanted := b.request(size, slow)
	if wanted.oversized {
		if err := b.oversized.Acquire(ctx, wanted.bytes); err != nil {
			return err
		}
	}
	if err := b.writes.Acquire(ctx, wanted.bytes); err != nil {
		wanted.freeOversized()
		return err
	}
	b.reserved.Add(wanted.bytes)
	*r = wanted
	return nil
}

func (r *reservation) free() {
	if r.bytes == 0 {
		return
	}
	r.budget.reserved.Add(-r.bytes)
	r.budget.writes.Release(r.bytes)
	r.freeOversized()
	*r = reservation{budget: r.budget}
}

func (r *reservation) freeOversized() {
	if r.oversized {
		r.budget.oversized.Release(r.bytes)
	}
}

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
	// The memory of a write is estimated as two copies of its records (plain and encoded), plus writeOverhead bytes for its
	// goroutines and sessions.
	writeCopies, writeOverhead = 2, 32 << 10
	// While memory is plentiful, a write may take 1/spareWrites of the spare memory.
	spareWrites = 32
)

// Budget bounds the memory and the CPUs that all deliveries of a gateway use. Half of the memory is for cached SNS
// messages, and half for writes. Writes shrink as more workers compete, so that a write of an ordinary size does
// not wait for memory.
type Budget struct {
	cache cache

	writes     *semaphore.Weighted
	writeBytes int64 // capacity of the writes semaphore
	// oversized caps the total memory of writes that go to slow queues and exceed their fair share of the budget. Such
	// writes cannot be made smaller, and keep their memory for a long time.
	oversized *semaphore.Weighted
	reserved  atomic.Int64 // bytes acquired from the writes semaphore
	workers   atomic.Int64 // number of running workers

	// These semaphores limit how many workers process messages at once, and with that the memory used outside the cache.
	// Expensive filter policies have their own semaphore, so that they do not delay other subscriptions.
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

// fairRunBytes returns the batch size, in bytes, whose write uses at most half of one worker's share of the free memory.
func (b *Budget) fairRunBytes() int {
	return int(min(b.share()/2, b.writeBytes/spareWrites)/writeCopies + 1)
}

// spareRunBytes returns the batch size allowed for a fast queue, which may exceed a worker's fair share of memory. It
// leaves a quarter of the memory untouched, so that large batches cannot use it all up if their queues become slow.
func (b *Budget) spareRunBytes() int {
	spare := b.writeBytes/4*3 - b.reserved.Load()
	return int(spare / spareWrites / writeCopies)
}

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

// tryCover grows the reservation to fit a write of the given size, if that is possible without waiting.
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

// await frees the reservation, and waits until it can reserve enough memory for a write of the given size.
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

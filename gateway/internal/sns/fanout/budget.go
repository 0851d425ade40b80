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
	// The largest writes are sized so that about poolWrites of them fit into a pool.
	poolWrites = 32
)

// Budget bounds the memory and the CPUs that all deliveries of a gateway use. Half of the memory is
// for publications that were read, and a quarter each for the writes to fast and to slow queues. So
// queues that are known to be slow cannot take the memory of the others.
type Budget struct {
	cache      cache
	fast, slow pool
	// Publications are held outside the cache only while one of these slots is. Costly filters have
	// their own, so that they do not delay other subscriptions.
	converting, filtering *semaphore.Weighted
}

// NewBudget returns a Budget of the given bytes.
func NewBudget(bytes int64) *Budget {
	cpus := int64(runtime.GOMAXPROCS(0))
	b := &Budget{
		fast: newPool(bytes / 4), slow: newPool(bytes / 4),
		converting: semaphore.NewWeighted(cpus), filtering: semaphore.NewWeighted(max(1, cpus/2)),
	}
	b.cache.limit = bytes / 2
	return b
}

// Used returns the bytes in use.
func (b *Budget) Used() int64 { return b.cache.size() + b.fast.used.Load() + b.slow.used.Load() }

// runBytes returns how many bytes of records one write may have. A few blocked queues must not fill a pool.
func (b *Budget) runBytes() int {
	return int(min(maxRunBytes, max(1, b.fast.size/poolWrites/writeCopies)))
}

// pool is memory that is handed out in the order of the requests.
type pool struct {
	*semaphore.Weighted
	size int64
	used *atomic.Int64
}

func newPool(size int64) pool { return pool{semaphore.NewWeighted(size), size, new(atomic.Int64)} }

// reservation is memory of a pool.
type reservation struct {
	pool  *pool
	bytes int64
}

// cost returns what a write of records of the given size is charged.
func (r *reservation) cost(size int) int64 {
	return min(int64(writeCopies*size+writeOverhead), r.pool.size)
}

// tryCover grows the reservation to cover a write, if that is possible without waiting.
func (r *reservation) tryCover(size int) bool {
	more := r.cost(size) - r.bytes
	if more > 0 && !r.pool.TryAcquire(more) {
		return false
	}
	r.add(max(more, 0))
	return true
}

// await frees the reservation, and waits for one that covers a write.
func (r *reservation) await(ctx context.Context, size int) error {
	r.free()
	if err := r.pool.Acquire(ctx, r.cost(size)); err != nil {
		return err
	}
	r.add(r.cost(size))
	return nil
}

func (r *reservation) add(bytes int64) {
	r.bytes += bytes
	r.pool.used.Add(bytes)
}

func (r *reservation) free() {
	if r.bytes > 0 {
		r.pool.Release(r.bytes)
		r.add(-r.bytes)
	}
}

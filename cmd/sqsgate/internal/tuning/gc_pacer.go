package tuning

import (
	"math"
	"runtime"
	"runtime/debug"
	"sync"
)

// By default the heap may double between collections. Most of a large heap here is caches of
// message bytes, which cost the collector almost nothing because they hold no pointers. Doubling
// them would make every configured MiB of cache take two.
//
// So a collection starts when the heap, including the ballast of heapReserve, has doubled. Beyond
// smallHeap, it starts when the heap has grown by a fifth, or by minHeadroom plus twice the memory
// that holds pointers if that is more.
const (
	// smallHeap is the size that the heap may always reach before it is collected early, bytes.
	smallHeap = 288 << 20
	// minHeadroom is how much any heap may grow between collections, bytes.
	minHeadroom = 48 << 20
	// scanHeadroom is how many bytes of growth each byte that the collector must scan adds to that.
	scanHeadroom = 2

	minGCPercent     = 20
	defaultGCPercent = 100
)

// gcPercent returns the GOGC value for a live heap of which the collector scans scanned bytes.
func gcPercent(live, scanned int64) int {
	headroom := max(smallHeap-live, minHeadroom+scanHeadroom*scanned)
	return int(min(max(100*headroom/max(live, 1), minGCPercent), defaultGCPercent))
}

// gcPacer sets GOGC and the runtime's memory limit after each collection.
type gcPacer struct {
	budget memoryBudget

	mu      sync.Mutex
	percent int
	limit   int64
	stopped bool
}

// paceGC applies gcPercent and the budget until the returned function is called.
func paceGC(budget memoryBudget) (stop func()) {
	p := &gcPacer{budget: budget, percent: defaultGCPercent, limit: math.MaxInt64}
	p.adjust()
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.stopped = true
		p.set(defaultGCPercent, math.MaxInt64)
	}
}

// adjust sets both, and arranges to be called again after the next collection.
func (p *gcPacer) adjust() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return
	}

	use := readMemoryUse()
	p.set(gcPercent(use.live, use.scanned), p.budget.limit(use))

	// The object is garbage at once. It is too large to share a block of the tiny allocator.
	runtime.AddCleanup(new([32]byte), (*gcPacer).adjust, p)
}

func (p *gcPacer) set(percent int, limit int64) {
	if percent != p.percent { // SetGCPercent stops the world.
		p.percent = percent
		debug.SetGCPercent(percent)
	}
	if limit != p.limit {
		p.limit = limit
		debug.SetMemoryLimit(limit)
	}
}

package tuning

import (
	"math"
	"runtime/metrics"
)

// Near its memory limit, the runtime collects earlier and returns free pages to the system at once. A fixed limit
// would make it collect without pause once the live data reaches it. So the limit stays above the live data, and is lifted
// when that alone exceeds the available memory, as it may in a pod without a limit.
const (
	// limitPercent is the part of the available memory that the runtime aims for. The rest is for the program's code, and
	// for what is allocated during a collection.
	limitPercent = 78
	// limitHeadroomPercent is how much the heap may always grow between collections.
	limitHeadroomPercent = 15
)

// memoryBudget is the memory of the process in bytes. The zero value sets no limit.
type memoryBudget struct {
	available int64
	ballast   int64 // is part of the heap, but takes no physical memory
}

// limit returns the memory limit for the runtime.
func (b memoryBudget) limit(use memoryUse) int64 {
	needed := use.live + use.overhead
	if b.available == 0 || needed-b.ballast > b.available {
		return math.MaxInt64
	}

	aim := b.available/100*limitPercent + b.ballast
	return max(aim, needed+use.live/100*limitHeadroomPercent)
}

// memoryUse is the state after a collection, in bytes.
type memoryUse struct {
	live     int64
	scanned  int64 // the memory that holds pointers
	overhead int64 // stacks, fragmentation and the runtime's own data
}

func readMemoryUse() memoryUse {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/scan/total:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	bytes := func(s metrics.Sample) int64 { return int64(s.Value.Uint64()) }

	use := memoryUse{live: bytes(samples[0]), scanned: bytes(samples[1]), overhead: bytes(samples[2])}
	for _, heap := range samples[3:] {
		use.overhead -= bytes(heap)
	}
	return use
}

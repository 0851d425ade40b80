package tuning

import (
	"os"
	"runtime"
)

// heapReserve makes the collector run less often. A collection starts when the heap has doubled,
// and with --ydb the live heap is about 6 MiB, which a thousand sends double.
const heapReserve = 32 << 20

// ReserveHeap allocates a ballast and paces the collector for the available bytes until the returned function is called.
// The ballast is never touched, so it takes no physical memory. If GOGC is set, ReserveHeap does nothing.
//
// GOMEMLIMIT is meant for the real heap, so it rules out the ballast and any other limit. The pacing stays, because the heap
// would otherwise grow right up to that limit, which does not cover all memory of the process.
func ReserveHeap(available int64) (free func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return paceGC(memoryBudget{})
	}

	reserve := make([]byte, heapReserve)
	stop := paceGC(memoryBudget{available: available, ballast: heapReserve})
	return func() {
		stop()
		runtime.KeepAlive(reserve)
	}
}

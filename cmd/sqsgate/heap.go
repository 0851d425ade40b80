package main

import (
	"os"
	"runtime"
)

// heapReserve makes the collector run less often. A collection starts when the heap has doubled,
// and with --ydb the live heap is about 6 MiB, which a thousand sends double.
const heapReserve = 32 << 20

// reserveHeap allocates a ballast and paces the collector until the returned function is called.
// The ballast is never touched, so it takes no physical memory. If GOGC is set, reserveHeap does nothing.
//
// GOMEMLIMIT is meant for the real heap, so it rules out the ballast. The pacing stays, because the heap would otherwise
// grow right up to that limit, which does not cover all memory of the process.
func reserveHeap() (free func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return paceGC()
	}

	reserve := make([]byte, heapReserve)
	stop := paceGC()
	return func() {
		stop()
		runtime.KeepAlive(reserve)
	}
}

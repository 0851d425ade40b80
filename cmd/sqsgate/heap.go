package main

import (
	"os"
	"runtime"
)

// heapReserve makes the collector run less often. A collection starts when the heap has doubled,
// and with --ydb the live heap is about 6 MiB, which a thousand sends double.
const heapReserve = 32 << 20

// reserveHeap allocates a ballast and paces the collector until the returned function is called.
// The ballast is never touched, so it takes no physical memory. If GOGC or GOMEMLIMIT is set,
// reserveHeap does nothing, because they are meant for the real heap.
func reserveHeap() (free func()) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return func() {}
	}
	reserve := make([]byte, heapReserve)
	stop := paceGC()
	return func() {
		stop()
		runtime.KeepAlive(reserve)
	}
}

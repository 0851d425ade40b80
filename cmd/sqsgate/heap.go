package main

import (
	"os"
	"runtime"
)

// heapReserve makes the collector run less often: it starts when the heap has doubled, and
// that of a gateway in front of a cluster holds 6 MiB, which a thousand sends double.
const heapReserve = 32 << 20

// reserveHeap adds memory to the heap that is never touched, so that the system does not supply
// it, and paces the collector, until the returned function is called. With GOGC or GOMEMLIMIT set
// it does nothing: they are meant for the real heap.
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

package tuning

import (
	"os"
	"runtime"
	"runtime/debug"
	"testing"
)

// The heap of a test is small, so without the reserve the next collection is near.
func TestReserveHeap(t *testing.T) {
	for _, name := range []string{"GOGC", "GOMEMLIMIT"} {
		t.Setenv(name, "") // restores it
		if err := os.Unsetenv(name); err != nil {
			t.Fatal(err)
		}
	}
	defer debug.SetGCPercent(debug.SetGCPercent(defaultGCPercent)) // The process has read GOGC already.

	next := func() uint64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.NextGC
	}
	before := next()
	free := ReserveHeap(0)
	if got := next(); got < before+heapReserve {
		t.Errorf("with the reserve the next collection comes at %d bytes, without at %d", got, before)
	}
	free()
	t.Setenv("GOGC", "100")
	free = ReserveHeap(0)
	if got := next(); got > before+heapReserve {
		t.Errorf("with GOGC set the next collection comes at %d bytes, before at %d", got, before)
	}
	free()
}

func TestCollectorIsPacedUnderAMemoryLimit(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "512MiB")
	cache := make([]byte, smallHeap)
	runtime.GC()

	defer ReserveHeap(0)()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if m.NextGC > m.HeapAlloc*3/2 {
		t.Errorf("a heap of %d bytes is collected at %d", m.HeapAlloc, m.NextGC)
	}
	runtime.KeepAlive(cache)
}

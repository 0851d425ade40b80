package tuning

import (
	"runtime"
	"runtime/metrics"
	"testing"
)

func TestGCPercent(t *testing.T) {
	for name, c := range map[string]struct {
		live, scanned int64 // MiB
		want          int
	}{
		"before the first collection": {0, 0, 100},
		"a small heap doubles":        {140, 10, 100},
		"it grows to smallHeap":       {192, 10, 50},
		"full caches":                 {300, 21, 30},
		"very large caches":           {4000, 100, 20},
		"many queues":                 {1000, 500, 100},
	} {
		if got := gcPercent(c.live<<20, c.scanned<<20); got != c.want {
			t.Errorf("%s: GOGC is %d, want %d", name, got, c.want)
		}
	}
}

// GOGC follows the heap from one collection to the next, and is restored at the end.
func TestPaceGC(t *testing.T) {
	percent := func() uint64 {
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	await := func(low bool) {
		t.Helper()
		for range 1000 {
			runtime.GC()
			if percent() < defaultGCPercent == low {
				return
			}
		}
		t.Fatalf("GOGC stays at %d", percent())
	}
	cache := make([]byte, smallHeap) // never touched
	stop := paceGC(memoryBudget{})
	await(true)
	stop()
	runtime.GC()
	if percent() != defaultGCPercent {
		t.Errorf("GOGC is %d after the end", percent())
	}
	defer paceGC(memoryBudget{})()
	await(true)
	runtime.KeepAlive(cache)
	await(false)
}

package ledger

import (
	"runtime"
	"testing"
	"time"
)

// A million messages that are received and not deleted take at most 150 MiB, with what the collector
// leaves between two runs.
func TestMemory(t *testing.T) {
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	const producers, groups, each = 64, 1000, 15_625
	l := New(time.Unix(0, 0), visibility, producers, groups)
	for p := range producers {
		for seq := range each {
			id := ID{Producer: p, Seq: seq, Group: seq % groups}
			l.Sent(id)
			l.producers[p].received(id, 1, 2, 3)
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if r := l.Result(true); r.Received != 1_000_000 || r.Broken() != 0 {
		t.Errorf("%+v", r)
	}
	used := int64(after.HeapAlloc-before.HeapAlloc) >> 20
	t.Logf("%d MiB", used)
	if 2*used > 150 { // the heap grows to twice what is in use
		t.Errorf("a million messages take %d MiB", used)
	}
}

// BenchmarkCycle is what the ledger costs a message of a FIFO queue.
func BenchmarkCycle(b *testing.B) {
	start := time.Unix(1000, 0)
	l := New(start, visibility, 1, 1000)
	seq := 0
	for b.Loop() {
		id := ID{Seq: seq, Group: seq % 1000}
		l.Sending([]ID{id})
		l.Sent(id)
		l.Received([]ID{id}, start, start)
		l.Deleting(id)
		l.Deleted(id, start.Add(1))
		seq++
	}
}

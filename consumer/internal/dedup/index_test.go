package dedup

import (
	"crypto/md5"
	"encoding/binary"
	"runtime"
	"testing"

	"sqsgate/internal/testing/testsize"
)

func numberedID(n int) Key {
	return md5.Sum(binary.BigEndian.AppendUint64(nil, uint64(n)))
}

func heapBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// The IDs of 20 partitions over five minutes are all found, at their positions, in less than half
// of the memory that the budget charges.
func TestWindowOfTwentyPartitions(t *testing.T) {
	testsize.Large(t)
	const partitions, ids = 20, 5_100_000
	before := heapBytes()
	x := newIndex()
	for n := range ids {
		at := int64(n / 17)
		x.add(Entry{numberedID(n), Position{int64(n % partitions), int64(n / partitions)}, at}, at)
	}
	if size := (heapBytes() - before) / ids; size > bytesPerID/2 {
		t.Errorf("an ID takes %d bytes", size)
	}
	for n := 0; n < ids; n += 7 {
		if p, offset, known := x.lookup(numberedID(n), 299_999); !known || p != int64(n%partitions) || offset != int64(n/partitions) {
			t.Fatalf("ID %d: partition %d, offset %d, known %v", n, p, offset, known)
		}
		if _, _, known := x.lookup(numberedID(ids+n), 299_999); known {
			t.Fatalf("ID %d was never added, but is known", ids+n)
		}
	}
	x.expire(600_000)
	if x.size() != 0 || x.root.index == nil {
		t.Errorf("%d IDs are left after the window, and the root is a leaf: %v", x.size(), x.root.index != nil)
	}
}

// A window is restored partition by partition. Its IDs must still be freed in the order of time.
func TestRestoredIDsAreFreedInTime(t *testing.T) {
	const now = 300_000
	x := newIndex()
	for n := range 3000 {
		x.add(Entry{numberedID(n), Position{int64(n / 300), int64(n % 300)}, int64(n%300+1) * 1000}, now)
	}
	for second := 1; second <= 150; second++ {
		at := int64(now + second*1000)
		x.add(Entry{numberedID(-second), Position{0, int64(300 + second)}, at}, at)
	}
	if got := x.size(); got != 1500+150 {
		t.Errorf("%d IDs are in memory, want the 1650 that have not expired", got)
	}
	if p, offset, known := x.lookup(numberedID(2999), now+150_000); !known || p != 9 || offset != 299 {
		t.Errorf("the last restored ID: partition %d, offset %d, known %v", p, offset, known)
	}
}

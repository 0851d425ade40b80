package consumer

import (
	"crypto/md5"
	"encoding/binary"
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testsize"
)

func numberedID(n int) lease.Hash {
	return md5.Sum(binary.BigEndian.AppendUint64(nil, uint64(n)))
}

func testDeduplicator(bytes int64) *deduplicator {
	budget := newIDBudget(bytes, slog.New(slog.DiscardHandler))
	return newStripes(budget, newMetrics(nil, nil, nil, budget), 0).all[0]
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
	x := newIDIndex()
	for n := range ids {
		at := int64(n / 17)
		x.add(placedID{numberedID(n), int64(n % partitions), at, int64(n / partitions)}, at)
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
	x := newIDIndex()
	for n := range 3000 {
		x.add(placedID{numberedID(n), int64(n / 300), int64(n%300+1) * 1000, int64(n % 300)}, now)
	}
	for second := 1; second <= 150; second++ {
		at := int64(now + second*1000)
		x.add(placedID{numberedID(-second), 0, at, int64(300 + second)}, at)
	}
	if got := x.size(); got != 1500+150 {
		t.Errorf("%d IDs are in memory, want the 1650 that have not expired", got)
	}
	if p, offset, known := x.lookup(numberedID(2999), now+150_000); !known || p != 9 || offset != 299 {
		t.Errorf("the last restored ID: partition %d, offset %d, known %v", p, offset, known)
	}
}

// The partition owner often loads a message before its send completes.
func TestIDLoadedDuringItsSend(t *testing.T) {
	for name, c := range map[string]struct {
		written Written
		offset  int64
	}{
		"its own message":           {Written{Offset: 7}, 7},
		"the send has failed":       {Written{Err: ErrUnavailable}, 7},
		"another writer was sooner": {Written{Offset: 8}, 7},
	} {
		t.Run(name, func(t *testing.T) {
			d, key, now := testDeduplicator(0), numberedID(1), time.Now().UnixMilli()
			d.begin(key, now)
			d.add(key, now, 0, 7)
			if _, other := d.begin(key, now); other == nil {
				t.Error("a second send does not wait for the first")
			}
			d.end(key, c.written, now)
			if r, _ := d.begin(key, now); !r.Duplicate || r.Offset != c.offset {
				t.Errorf("a later send gets %+v, want a duplicate of offset %d", r, c.offset)
			}
			if n := d.tally.held(now); n != 1 {
				t.Errorf("%d IDs are charged", n)
			}
		})
	}
}

// A consumer that drains an old backlog loads IDs that no send can repeat.
func TestExpiredIDsOfTheLogAreNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, now := testDeduplicator(0), time.Now().UnixMilli()
		d.add(numberedID(1), now-599_999, 0, 1)
		d.add(numberedID(2), now-600_000, 1, 1)
		if n := d.index.size(); n != 1 {
			t.Errorf("%d IDs are kept, want 1", n)
		}
	})
}

// A journal holds only a prefix of each hash.
func TestReservationSeesIDsFromAJournal(t *testing.T) {
	t.Parallel()
	d := testDeduplicator(1 << 30)
	key := lease.Hash{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}
	now := time.Now().UnixMilli()
	d.begin(key, now)
	d.add(lease.Hash{1, 2, 3, 4, 5, 6, 7, 8}, now, 0, 4)
	d.end(key, Written{Offset: 5}, now)
	if got, _ := d.begin(key, now); !got.Duplicate || got.Offset != 4 {
		t.Errorf("got %+v, want a duplicate of offset 4", got)
	}
}

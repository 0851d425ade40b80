package store

import (
	"errors"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testsize"
)

// usageFS reports the free space that the test sets.
type usageFS struct {
	vfs.FS
	avail atomic.Uint64
}

func (f *usageFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: f.avail.Load()}, nil
}

// try runs an op of the given Room class that commits an offset.
func try(t *testing.T, s *Store, need Room) error {
	t.Helper()
	op := &funcOp{room: need, apply: func(b *Batch) { b.PutCommit(7, 0, "c", 2) }, done: make(chan error, 1)}
	if err := s.Submit(t.Context(), op); err != nil {
		t.Fatal(err)
	}
	return <-op.done
}

// As the disk fills up, messages are rejected first and then all writes, except those that free space. The store
// resumes once space is available.
func TestDiskFullRejectsAndRecovers(t *testing.T) {
	const mark, reserve = 1 << 20, 1 << 18
	fs := &usageFS{FS: vfs.NewMem()}
	fs.avail.Store(1 << 30)
	o := memOptions(fs)
	o.MinFreeBytes, o.ReserveBytes = mark, reserve
	s := mustOpen(t, o)
	defer func() { _ = s.Close() }()
	m := &model{p: &testPartition{topic: 7}}
	if err := m.put(0, 3).run(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		avail uint64
		least Room // most demanding class that is accepted
	}{
		{mark, RoomData},
		{mark - 1, RoomReserve},
		{mark, RoomReserve}, // resuming needs an eighth more
		{reserve, RoomReserve},
		{reserve - 1, RoomNone},
		{reserve, RoomNone},
		{0, RoomNone},
		{reserve * 9 / 8, RoomReserve},
		{mark * 9 / 8, RoomData},
		{0, RoomNone},
		{1 << 30, RoomData},
	} {
		fs.avail.Store(step.avail)
		for _, need := range []Room{RoomData, RoomReserve, RoomNone} {
			want := need >= step.least
			if err := s.Writable(need); (err == nil) != want || (err != nil && !errors.Is(err, ErrDiskFull)) {
				t.Errorf("%d bytes free: Writable(%v) = %v", step.avail, need, err)
			}
			if err := try(t, s, need); (err == nil) != want || (err != nil && !errors.Is(err, ErrDiskFull)) {
				t.Errorf("%d bytes free: an op that needs room for %v: %v", step.avail, need, err)
			}
		}
	}
	if err := m.put(3, 4).run(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	verify(t, s, []*model{m}, []int64{7})
}

// Obsolete write-ahead logs are kept for recycling, and removed when the disk is full. The store works with and
// without them, also after reopening.
func TestFullDiskDropsOldLogs(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	fs := &usageFS{FS: vfs.Default}
	fs.avail.Store(1 << 30)
	o := Options{Dir: t.TempDir(), FS: fs, MemTableBytes: 64 << 10, MinFreeBytes: 1 << 20}
	s := mustOpen(t, o)
	m := &model{p: &testPartition{topic: 7}}
	from := int64(0)
	put := func(rounds int) {
		t.Helper()
		for range rounds {
			if err := m.put(from, 10).run(t.Context(), s); err != nil {
				t.Fatal(err)
			}
			from += 10
		}
	}
	logs := func() []string {
		t.Helper()
		names, err := filepath.Glob(filepath.Join(o.Dir, "*.log"))
		if err != nil {
			t.Fatal(err)
		}
		return names
	}
	put(200)
	if n := len(logs()); n < 2 {
		t.Fatalf("%d logs before the disk is full: nothing to drop", n)
	}
	fs.avail.Store(1000)
	if err := try(t, s, RoomData); !errors.Is(err, ErrDiskFull) {
		t.Fatal(err)
	}
	for s.reclaiming.Load() { // a group commit has started the reclaim, and nothing starts another
		runtime.Gosched()
	}
	if got := logs(); len(got) != 1 {
		t.Errorf("on a full disk there are the logs %v", got)
	}
	if err := try(t, s, RoomReserve); !errors.Is(err, ErrDiskFull) {
		t.Errorf("below the reserve: %v", err)
	}
	fs.avail.Store(1 << 30)
	put(300) // spans many logs, some of which pebble expects to recycle
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = mustOpen(t, o)
	verify(t, s, []*model{m}, []int64{from})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

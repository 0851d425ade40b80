package store

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"sqsgate/internal/testing/testcheck"
)

// The disk space of deleted messages is reclaimed without further writes.
func TestDeleteMessagesFreesDisk(t *testing.T) {
	o := memOptions(vfs.NewMem())
	o.MemTableBytes = 1 << 20
	s := mustOpen(t, o)
	t.Cleanup(func() { _ = s.Close() })
	data := make([]byte, 64<<10)
	const n = 512
	for i := range int64(n) {
		apply(t, s, func(b *Batch) {
			b.PutMessage(1, 0, &Message{Offset: i, SeqNo: i + 1, WrittenMs: 1, Codec: 1, Data: data})
			b.PutState(1, 0, State{End: i + 1, Bytes: (i + 1) * int64(len(data))})
			if i%16 == 15 {
				b.PutMark(1, 0, i+1, (i+1)*int64(len(data)))
			}
		})
	}
	before := s.db.Metrics().DiskSpaceUsage()
	mark, ok, err := s.LastMark(1, 0, 500)
	if err != nil || !ok || mark.Offset != 496 || mark.Bytes != 496*int64(len(data)) {
		t.Fatalf("mark %v %v %v", mark, ok, err)
	}
	apply(t, s, func(b *Batch) {
		b.DeleteMessages(1, 0, 0, n-1, (n-1)*int64(len(data)))
		b.PutState(1, 0, State{Start: n - 1, End: n, Bytes: n * int64(len(data))})
	})
	if _, ok, err := s.LastMark(1, 0, 500); ok || err != nil {
		t.Errorf("a mark is left: %v", err)
	}
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for range 1000 {
		if s.db.Metrics().DiskSpaceUsage() < before/2 {
			return
		}
		<-ticker.C
	}
	t.Errorf("%d bytes of %d are still in use\n%s", s.db.Metrics().DiskSpaceUsage(), before, s.db.DebugString())
}

// Space is also reclaimed if the tables were being compacted during the deletion, and retained messages stay.
func TestDeletionDuringACompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool // the next table takes a minute
		o := memOptions(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst") && slow.Swap(false) {
				testcheck.Sleep(time.Minute)
			}
			return nil
		})))
		o.MemTableBytes = 4 << 20
		s := mustOpen(t, o)
		defer func() { _ = s.Close() }()
		const size = 64 << 10
		for offset := range int64(3) { // neighbours in level 0
			apply(t, s, func(b *Batch) { b.PutMessage(1, 0, &Message{Offset: offset, Data: make([]byte, size)}) })
			if err := s.db.Flush(); err != nil {
				t.Fatal(err)
			}
		}
		slow.Store(true)
		compacted := make(chan error, 1)
		go func() { compacted <- s.db.Compact(t.Context(), messageKey(1, 0, 0), messageKey(1, 0, 3), false) }()
		synctest.Wait()
		apply(t, s, func(b *Batch) { b.DeleteMessages(1, 0, 0, 2, flushFreedBytes) })
		r := s.NewReclaimer()
		r.DeletedMessages(1, 0, 0, 2, 2*size)
		for range 4 {
			r.Step()
			testcheck.Sleep(30 * time.Second)
		}
		kept, err := s.Read(nil, 1, 0, 0, 3, 3*size)
		if err := errors.Join(err, <-compacted); err != nil || len(kept) != 1 || kept[0].Offset != 2 {
			t.Errorf("%d messages are kept, want the last: %v", len(kept), err)
		}
		if left := s.storedBytes(); left >= 2*size {
			t.Errorf("files of %d bytes are left\n%s", left, s.db.DebugString())
		}
	})
}

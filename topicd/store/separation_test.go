package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
)

// sharedTopics topics share each blob file that writeShared creates, with sharedRun messages each.
const sharedTopics, sharedRun = 10, 20

func sharedData(topic uint64, offset int64) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "%02d/%06d ", topic, offset), 100)
}

// writeShared flushes a run of messages of every topic n times.
func writeShared(t *testing.T, s *Store, n int64) {
	t.Helper()
	for run := range n {
		apply(t, s, func(b *Batch) {
			for topic := range uint64(sharedTopics) {
				for offset := run * sharedRun; offset < (run+1)*sharedRun; offset++ {
					b.PutMessage(topic, 0, &Message{Offset: offset, Data: sharedData(topic, offset)})
				}
				b.PutState(topic, 0, State{End: (run + 1) * sharedRun})
			}
		})
		testcheck.Must(t, s.db.Flush())
	}
}

// verifyShared checks every retained message of writeShared, and returns their number.
func verifyShared(t *testing.T, s *Store) (n int) {
	t.Helper()
	for topic := range uint64(sharedTopics) {
		states, err := s.States(topic)
		testcheck.Must(t, err)
		msgs, err := s.Read(nil, topic, 0, 0, 1<<40, 1<<30)
		testcheck.Must(t, err)
		if st := states[0]; int64(len(msgs)) != st.End-st.Start {
			t.Fatalf("topic %d has %d messages and the state %+v", topic, len(msgs), st)
		}
		for i, m := range msgs {
			if m.Offset != states[0].Start+int64(i) || !bytes.Equal(m.Data, sharedData(topic, m.Offset)) {
				t.Fatalf("topic %d has %.20q at offset %d", topic, m.Data, m.Offset)
			}
		}
		n += len(msgs)
	}
	return n
}

// dropShared drops the first n topics, and compacts the tables so that they no longer refer to their values.
func dropShared(t *testing.T, s *Store, n uint64) {
	t.Helper()
	op := &funcOp{room: RoomNone, done: make(chan error, 1), apply: func(b *Batch) {
		for topic := range n {
			b.DropTopic(topic, 1)
		}
	}}
	testcheck.Must(t, s.Submit(t.Context(), op))
	testcheck.Must(t, errors.Join(<-op.done, s.db.Compact(t.Context(), []byte{spaceTopic}, []byte{spaceTopic + 1}, false)))
}

// blobFiles returns the paths of the blob files in the directory, live or not, and their total size.
func blobFiles(t *testing.T, o Options) (paths []string, size int64) {
	t.Helper()
	names, err := o.FS.List(o.Dir)
	testcheck.Must(t, err)
	for _, name := range slices.Sorted(slices.Values(names)) {
		path := o.FS.PathJoin(o.Dir, name)
		if strings.HasSuffix(name, blobSuffix) {
			info, err := o.FS.Stat(path)
			testcheck.Must(t, err)
			paths, size = append(paths, path), size+info.Size()
		}
	}
	return paths, size
}

// withStore runs f in virtual time with a store on the file system.
func withStore(t *testing.T, fsys vfs.FS, f func(*testing.T, *Store)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		o := memOptions(fsys)
		o.MemTableBytes = 1 << 20
		s := mustOpen(t, o)
		defer func() { _ = s.Close() }()
		f(t, s)
	})
}

func TestCompactionsDoNotRewriteMessages(t *testing.T) {
	withStore(t, vfs.NewMem(), func(t *testing.T, s *Store) {
		writeShared(t, s, 12)
		testcheck.Must(t, s.compact())
		total := s.db.Metrics().Total()
		flushed, compacted := total.BlobBytesFlushed, total.TableBytesCompacted
		if n := verifyShared(t, s); flushed < uint64(n)*1000 || compacted == 0 || compacted > flushed/4 {
			t.Errorf("for %d messages, flushes wrote %d bytes of blob files and compactions %d bytes of tables", n, flushed, compacted)
		}
		if paths, _ := blobFiles(t, s.opts); len(paths) != 12 {
			t.Errorf("after 12 flushes there are the blob files %v", paths)
		}
	})
}

// Deleted messages that share a blob file with retained ones are tolerated up to a share, unless the disk is full.
func TestSharedBlobFilesAreRewritten(t *testing.T) {
	for _, tc := range []struct {
		name                   string
		free                   uint64
		dropped                uint64
		minPercent, maxPercent int64 // percent of the bytes that are left
	}{
		{"little garbage", 1 << 40, 1, 100, 100},
		{"much garbage", 1 << 40, 8, 20, 25},
		{"only garbage", 1 << 40, sharedTopics, 0, 0},
		{"messages rejected", 100 << 20, 1, 90, 91},
		{"all writes rejected", 1 << 20, 1, 90, 91},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fsys := &usageFS{FS: vfs.NewMem()}
			fsys.avail.Store(1 << 40)
			withStore(t, fsys, func(t *testing.T, s *Store) {
				writeShared(t, s, 4)
				_, before := blobFiles(t, s.opts)
				fsys.avail.Store(tc.free)
				dropShared(t, s, tc.dropped)
				testcheck.Sleep(time.Minute)
				if _, after := blobFiles(t, s.opts); after*100/before < tc.minPercent || after*100/before > tc.maxPercent {
					t.Errorf("%d of %d bytes are left, want %d to %d %%", after, before, tc.minPercent, tc.maxPercent)
				}
				if got, want := verifyShared(t, s), int(sharedTopics-tc.dropped)*4*sharedRun; got != want {
					t.Errorf("%d messages are left, want %d", got, want)
				}
			})
		})
	}
}

// A crash before any sync of a rewrite, also of a file that was rewritten before, loses no retained message.
func TestCrashWhileRewritingBlobFiles(t *testing.T) {
	testsize.Slow(t)
	mem, rng, cuts := vfs.NewCrashableMem(), rand.New(rand.NewPCG(1, 2)), rand.New(rand.NewPCG(3, 4))
	var (
		mu        sync.Mutex // also guards rng
		recording bool
		crashes   []*vfs.MemFS
	)
	const runs = 2
	history := testfault.RecordEvents(t)
	starts := make([]int64, sharedTopics)
	withStore(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if recording && (op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData) {
			percent := rng.IntN(3) * 50
			history.Notef("crash %d: before a sync of %s; %d%% of the unsynced data survives", len(crashes), op.Path, percent)
			crashes = append(crashes, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng}))
		}
		return nil
	})), func(t *testing.T, s *Store) {
		writeShared(t, s, runs)
		mu.Lock()
		recording = true
		mu.Unlock()
		for range 3 {
			apply(t, s, func(b *Batch) {
				for topic := range uint64(sharedTopics) {
					from := starts[topic]
					starts[topic] += 1 + cuts.Int64N((runs*sharedRun-from)*2/3+1)
					history.Notef("topic %d: deleting offsets %d to %d", topic, from, starts[topic])
					b.DeleteMessages(topic, 0, from, starts[topic], 1)
					b.PutState(topic, 0, State{Start: starts[topic], End: runs * sharedRun})
				}
			})
			testcheck.Must(t, s.compact())
			synctest.Wait()
		}
		if n := s.db.Metrics().Compact.BlobFileRewriteCount; n <= runs {
			t.Errorf("only %d rewrites were seen; the test needs more", n)
		}
	})
	for i, crashed := range crashes {
		history.Notef("verifying crash %d", i)
		s := mustOpen(t, memOptions(crashed))
		verifyShared(t, s)
		for topic, start := range starts {
			if states, err := s.States(uint64(topic)); err != nil || states[0].Start > start || states[0].End != runs*sharedRun {
				t.Errorf("crash %d: topic %d has the state %+v (%v), but retains offsets from %d", i, topic, states, err, start)
			}
		}
		testcheck.Must(t, s.Close())
	}
}

// writeInline creates a store with n messages in its tables and no blob files, as earlier releases did.
func writeInline(t *testing.T, o Options, n int64, size int) {
	t.Helper()
	s, err := newStore(o)
	testcheck.Must(t, err)
	po := s.pebbleOptions()
	po.FS, po.Experimental.ValueSeparationPolicy = s.opts.FS, nil
	testcheck.Must(t, s.openDB(po))
	testcheck.Must(t, errors.Join(s.initialise(), s.db.Flush()))
	for offset := range n {
		b := Batch{b: s.db.NewBatch()}
		b.PutMessage(sharedTopics, 0, &Message{Offset: offset, Data: make([]byte, size)})
		b.putState(sharedTopics, 0, State{End: offset + 1})
		testcheck.Must(t, errors.Join(b.b.Commit(nil), s.db.Flush()))
	}
	testcheck.Must(t, s.db.Close())
}

func TestTablesWithMessagesMixWithBlobFiles(t *testing.T) {
	o := memOptions(vfs.NewMem())
	writeInline(t, o, 3, 1000)
	s := mustOpen(t, o)
	writeShared(t, s, 2)
	testcheck.Must(t, s.compact())
	n := verifyShared(t, s)
	testcheck.Must(t, s.Close())
	if report, err := Verify(t.Context(), o); err != nil || n != 2*sharedTopics*sharedRun || report.Bytes != int64(n+3)*1000 {
		t.Errorf("%+v, %v; want the %d new messages and 3 old ones", report, err, n)
	}
}

// A new Reclaimer finds what was deleted before a restart, be it whole topics or the start of partitions.
func TestSpaceReturnsAfterRestart(t *testing.T) {
	const removed = 4*sharedRun - 1
	for name, remove := range map[string]func(*Batch, uint64){
		"dropped": func(b *Batch, topic uint64) { b.DropTopic(topic, 1) },
		"truncated": func(b *Batch, topic uint64) {
			b.DeleteMessages(topic, 0, 0, removed, 1)
			b.PutState(topic, 0, State{Start: removed, End: removed + 1, Dropped: removed * 1000})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStore(t, vfs.NewMem(), func(t *testing.T, s *Store) {
				writeShared(t, s, 4)
				testcheck.Must(t, s.compact())
				apply(t, s, func(b *Batch) {
					for _, topic := range []uint64{1, 2, 3, 5, 6, 7} {
						remove(b, topic)
					}
				})
				testcheck.Must(t, s.Close())
				s = mustOpen(t, s.opts)
				defer func() { testcheck.Must(t, s.Close()) }()
				testcheck.Sleep(time.Minute)
				_, before := blobFiles(t, s.opts)
				s.NewReclaimer().Step()
				testcheck.Sleep(time.Minute)
				if _, after := blobFiles(t, s.opts); after > before*6/10 || verifyShared(t, s) < 4*4*sharedRun {
					t.Errorf("%d of %d bytes are left", after, before)
				}
			})
		})
	}
}

package store

import (
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"sqsgate/internal/testing/testcheck"
)

// failingBlobs returns a file system on which operations of the kind fail for blob files while broken is set.
func failingBlobs(fsys vfs.FS, kind errorfs.OpKind, err error) (_ vfs.FS, broken *atomic.Bool) {
	broken = new(atomic.Bool)
	return errorfs.Wrap(fsys, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if broken.Load() && op.Kind == kind && strings.HasSuffix(op.Path, blobSuffix) {
			return err
		}
		return nil
	})), broken
}

// sharedStore creates a store on disk whose messages are all in one blob file, and opens it without reading that.
func sharedStore(t *testing.T) (s *Store, blob string) {
	t.Helper()
	o := Options{Dir: t.TempDir(), VerifyBytes: -1}
	s = mustOpen(t, o)
	writeShared(t, s, 1)
	testcheck.Must(t, s.Close())
	return mustOpen(t, o), newest(t, o.Dir, "*"+blobSuffix)
}

// Corruption in a blob file that was not verified at the start fails the store and names the file, whether a read
// or a rewrite finds it. Pebble alone would panic.
func TestBlobCorruptionWhileRunning(t *testing.T) {
	if apart(t) {
		return
	}
	for name, corruption := range map[string]func(path string) error{
		"block": flip(150_000), "index": flip(-blobFooterBytes - 8), "footer": flip(-1),
		"truncated": truncate(100_000), "empty": truncate(0), "missing": os.Remove,
	} {
		for reader, read := range map[string]func(*testing.T, *Store){
			"read": func(t *testing.T, s *Store) {
				t.Helper()
				if err := s.count(t.Context(), new(Report)); !errors.As(err, new(*corruptError)) {
					t.Errorf("reading all messages: %v", err)
				}
			},
			"rewrite": func(t *testing.T, s *Store) { t.Helper(); dropShared(t, s, 5) },
		} {
			t.Run(name+"/"+reader, func(t *testing.T) {
				s, blob := sharedStore(t)
				testcheck.Must(t, corruption(blob))
				read(t, s)
				var corrupt *corruptError
				if err := awaitFailure(t, s); !errors.As(err, &corrupt) || corrupt.File != blob {
					t.Errorf("the store failed with %v, want a DamagedError for %s", err, blob)
				}
			})
		}
	}
}

// An I/O error in reading the input of a rewrite fails the store. Pebble alone would panic.
func TestReadErrorWhileRewriting(t *testing.T) {
	if apart(t) {
		return
	}
	var reads atomic.Int64
	s := mustOpen(t, memOptions(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		// The footer and the index are read first.
		if op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, blobSuffix) && reads.Add(1) > 2 {
			return syscall.EIO
		}
		return nil
	}))))
	writeShared(t, s, 1)
	dropShared(t, s, 5)
	if err := awaitFailure(t, s); !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), blobSuffix) {
		t.Errorf("the store failed with %v", err)
	}
}

func awaitFailure(t *testing.T, s *Store) error {
	t.Helper()
	select {
	case <-s.Failed():
	case <-time.After(time.Minute):
		t.Fatal("the store did not fail")
	}
	return s.Err()
}

// The size of every blob file is checked at the start, even if its checksums are not.
func TestBlobSizeIsAlwaysChecked(t *testing.T) {
	s, blob := sharedStore(t)
	testcheck.Must(t, s.Close())
	for _, corruption := range []func(string) error{truncate(100_000), os.Remove} {
		testcheck.Must(t, corruption(blob))
		var corrupt *corruptError
		if err := assertRejected(t, s.opts); !errors.As(err, &corrupt) || corrupt.File != blob {
			t.Errorf("got %v, want a DamagedError for %s", err, blob)
		}
	}
}

// A flush waits for disk space, and leaves no partial files. Messages stay readable meanwhile.
func TestNoSpaceForABlobFile(t *testing.T) {
	fsys, broken := failingBlobs(vfs.NewMem(), errorfs.OpFileWrite, syscall.ENOSPC)
	withStore(t, fsys, func(t *testing.T, s *Store) {
		m := &model{p: &testPartition{topic: 7}}
		testcheck.Must(t, m.put(0, 200).run(t.Context(), s))
		broken.Store(true)
		flushed, err := s.db.AsyncFlush()
		testcheck.Must(t, err)
		testcheck.Sleep(time.Minute)
		verify(t, s, []*model{m}, []int64{200})
		if paths, size := blobFiles(t, s.opts); len(paths) != 1 || size != 0 || s.Err() != nil {
			t.Errorf("on the full disk there are %d bytes in %v, and the store has the error %v", size, paths, s.Err())
		}
		broken.Store(false)
		<-flushed
		testcheck.Must(t, s.Close())
		if report, err := Verify(t.Context(), s.opts); err != nil || report.Messages != 200 {
			t.Errorf("%+v, %v; want 200 messages", report, err)
		}
	})
}

func TestCloseDoesNotWaitForSpace(t *testing.T) {
	if apart(t) {
		return
	}
	fsys, broken := failingBlobs(vfs.NewMem(), errorfs.OpFileWrite, syscall.ENOSPC)
	s := mustOpen(t, memOptions(fsys))
	testcheck.Must(t, (&model{p: &testPartition{topic: 7}}).put(0, 200).run(t.Context(), s))
	broken.Store(true)
	_, err := s.db.AsyncFlush()
	testcheck.Must(t, err)
	if err := s.Close(); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Close: %v", err)
	}
}

// An I/O error in a blob file fails a running store, and Open too, and nothing acknowledged is lost.
func TestErrorWhileWritingABlobFile(t *testing.T) {
	if apart(t) {
		return
	}
	for _, kind := range []errorfs.OpKind{errorfs.OpFileWrite, errorfs.OpFileSyncData} {
		mem := vfs.NewCrashableMem()
		fsys, broken := failingBlobs(mem, kind, syscall.EIO)
		s, m := mustOpen(t, memOptions(fsys)), &model{p: &testPartition{topic: 7}}
		testcheck.Must(t, m.put(0, 200).run(t.Context(), s))
		broken.Store(true)
		_, err := s.db.AsyncFlush()
		testcheck.Must(t, err)
		if err := awaitFailure(t, s); !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), "blob file") {
			t.Errorf("operation %d: the store failed with %v", kind, err)
		}

		mem = mem.CrashClone(vfs.CrashCloneCfg{})
		fsys, broken = failingBlobs(mem, kind, syscall.ENOSPC)
		broken.Store(true)
		if _, err := Open(memOptions(fsys)); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("operation %d: Open on a full disk: %v", kind, err)
		}

		s = mustOpen(t, memOptions(mem.CrashClone(vfs.CrashCloneCfg{})))
		verify(t, s, []*model{m}, []int64{200})
		testcheck.Must(t, s.Close())
	}
}

// Without a file descriptor for its output, a rewrite is retried after a pause and not in a loop.
func TestFailedRewriteIsPaused(t *testing.T) {
	fsys, broken := failingBlobs(vfs.NewMem(), errorfs.OpCreate, syscall.EMFILE)
	withStore(t, fsys, func(t *testing.T, s *Store) {
		writeShared(t, s, 1)
		_, before := blobFiles(t, s.opts)
		broken.Store(true)
		dropShared(t, s, 5)
		synctest.Wait() // would not return during a loop
		broken.Store(false)
		for _, wantRewritten := range []bool{false, true} {
			testcheck.Must(t, s.db.Flush())
			testcheck.Sleep(rewritePause)
			if _, size := blobFiles(t, s.opts); size < before != wantRewritten || s.Err() != nil {
				t.Errorf("%d of %d bytes are left (%v); want rewritten: %v", size, before, s.Err(), wantRewritten)
			}
		}
	})
}

// A compaction that would move the messages of old tables to blob files does not use up the reserve.
func TestCompactionLeavesTheReserve(t *testing.T) {
	fsys := &usageFS{FS: vfs.NewMem()}
	writeInline(t, memOptions(fsys), 1, 1000)
	fsys.avail.Store(1 << 20)
	withStore(t, fsys, func(t *testing.T, s *Store) {
		testcheck.Must(t, errors.Join(s.db.Set(partitionKey(sharedTopics, kindProducer, 0, "p"), nil, nil), s.db.Flush()))
		for want := range 2 {
			testcheck.Sleep(time.Second + retryDelay/2) // between two attempts
			if paths, _ := blobFiles(t, s.opts); len(paths) != want {
				t.Errorf("with %d bytes free there are the blob files %v, want %d", fsys.avail.Load(), paths, want)
			}
			fsys.avail.Store(1 << 40)
		}
	})
}

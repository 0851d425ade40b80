package store

import (
	"bytes"
	"errors"
	"log/slog"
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

// noFiles is a file system that temporarily cannot create files.
func noFiles(mem vfs.FS, err error) (vfs.FS, *atomic.Bool) {
	broken := new(atomic.Bool)
	return errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if broken.Load() && (op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpReuseForWrite) {
			return err
		}
		return nil
	})), broken
}

// Without a file descriptor or disk space for the next log, writes block and later succeed. Only a few lines are
// logged.
func TestNoFileForTheNextLog(t *testing.T) {
	for _, cause := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOSPC, syscall.EDQUOT} {
		synctest.Test(t, func(t *testing.T) {
			mem := vfs.NewMem()
			fs, broken := noFiles(mem, cause)
			o := memOptions(fs)
			o.MemTableBytes = 64 << 10
			var text bytes.Buffer
			o.Logger = slog.New(slog.NewTextHandler(&text, nil))
			s := mustOpen(t, o)
			m := &model{p: &testPartition{topic: 7}}
			if err := m.put(0, 10).run(t.Context(), s); err != nil {
				t.Fatal(err)
			}
			broken.Store(true)
			written := make(chan error, 1)
			go func() {
				for from := int64(10); from < 2000; from += 10 {
					if err := m.put(from, 10).run(t.Context(), s); err != nil {
						written <- err
						return
					}
				}
				written <- nil
			}()
			testcheck.Sleep(time.Minute)
			select {
			case err := <-written:
				t.Fatalf("%v: the writes did not wait: %v", cause, err)
			default:
			}
			if err := s.Err(); err != nil {
				t.Fatalf("%v: %v", cause, err)
			}
			broken.Store(false)
			if err := <-written; err != nil {
				t.Fatalf("%v: %v", cause, err)
			}
			verify(t, s, []*model{m}, []int64{2000})
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if lines := strings.Count(text.String(), "\n"); lines == 0 || lines > 20 {
				t.Errorf("%v: %d lines in the log:\n%s", cause, lines, text.String())
			}
			s = mustOpen(t, memOptions(mem))
			verify(t, s, []*model{m}, []int64{2000})
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// A permanent error in creating a log fails the store with that error, and does not crash the process.
func TestLogThatCannotBeCreated(t *testing.T) {
	fs, broken := noFiles(vfs.NewMem(), syscall.EIO)
	o := memOptions(fs)
	o.MemTableBytes = 64 << 10
	s := mustOpen(t, o)
	m := &model{p: &testPartition{topic: 7}}
	broken.Store(true)
	var err error
	for from := int64(0); from < 2000 && err == nil; from += 10 {
		err = m.put(from, 10).run(t.Context(), s)
	}
	if !errors.Is(err, ErrFailed) || !errors.Is(err, syscall.EIO) {
		t.Fatalf("writes end with %v", err)
	}
	if err := s.Close(); !errors.Is(err, ErrFailed) {
		t.Errorf("Close: %v", err)
	}
	// Close has abandoned pebble; end its goroutines for the leak check.
	broken.Store(false)
	s.wg.Wait()
	_ = s.db.Close()
}

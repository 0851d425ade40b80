package store

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// apart runs the test in a subprocess without the leak check. It returns false in the subprocess.
func apart(t *testing.T) bool {
	t.Helper()
	if os.Getenv(abandoning) != "" {
		return false
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$") //nolint:gosec // this program
	cmd.Env = append(os.Environ(), abandoning+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return true
}

// contents returns the files of the store.
func contents(t *testing.T, fs vfs.FS) map[string][]byte {
	t.Helper()
	names, err := fs.List("data")
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string][]byte)
	for _, name := range names {
		if name == "LOCK" {
			continue
		}
		if files[name], err = readFile(fs, fs.PathJoin("data", name)); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// If any write fails while a store is created, Open returns that error, and the directory opens once the disk
// works again.
func TestErrorWhileCreating(t *testing.T) {
	if apart(t) {
		return
	}
	for _, cause := range []error{syscall.EIO, syscall.ENOSPC} {
		failed := 0
		var calls atomic.Int64
		for call := int64(1); calls.Load() >= call-1; call++ {
			mem := disk(t, nil)
			calls.Store(0)
			s, err := Open(memOptions(errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && calls.Add(1) == call {
					return cause
				}
				return nil
			}))))
			if err == nil {
				err = s.Close()
			} else {
				failed++
			}
			if err != nil && !strings.Contains(err.Error(), cause.Error()) {
				t.Errorf("call %d fails with %v", call, err)
			}
			// Pebble may have kept the lock, as the process would until it ends.
			again := mustOpen(t, memOptions(disk(t, contents(t, mem))))
			if err := again.Close(); err != nil {
				t.Errorf("call %d: %v", call, err)
			}
		}
		if failed < 5 {
			t.Errorf("of %d calls %d matter", calls.Load(), failed)
		}
	}
}

// If the directory cannot be synced when the next log is created, the store fails with an error that
// names it.
func TestErrorWhileSyncingTheDirectory(t *testing.T) {
	if apart(t) {
		return
	}
	var broken atomic.Bool
	s := mustOpen(t, memOptions(errorfs.Wrap(disk(t, nil), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if broken.Load() && op.Kind == errorfs.OpFileSync && op.Path == "data" {
			return syscall.EIO
		}
		return nil
	}))))
	broken.Store(true)
	go func() { _ = s.db.Flush() }() // does not return
	<-s.Failed()
	err := s.Submit(t.Context(), newPutOp(&testPartition{topic: 7}, &Message{SeqNo: 1}))
	if !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), "directory data") {
		t.Errorf("the next write: %v", err)
	}
}

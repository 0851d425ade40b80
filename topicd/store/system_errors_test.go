package store

import (
	"bytes"
	"errors"
	"io/fs"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"sqsgate/internal/testing/testcheck"
)

// Each system call of a start's checks fails in turn. The store has a table, a blob file and a log.
func TestFailedSystemCallIsNoCorruption(t *testing.T) {
	disk := vfs.NewMem()
	s := mustOpen(t, memOptions(disk))
	p := &testPartition{topic: 1}
	message := func() *Message { return &Message{Data: bytes.Repeat([]byte("x"), 1000)} }
	testcheck.Must(t, newPutOp(p, message()).run(t.Context(), s))
	testcheck.Must(t, s.db.Flush())
	testcheck.Must(t, newPutOp(p, message()).run(t.Context(), s))
	testcheck.Must(t, s.Close())

	errnos := []syscall.Errno{syscall.EPERM, syscall.ESTALE, syscall.ENOMEM, syscall.ETIMEDOUT, syscall.EINVAL, syscall.ENOTCONN, syscall.EIO}
	for failing := 1; failing < 1000; failing++ {
		errno := errnos[failing%len(errnos)]
		var calls atomic.Int64
		var failed atomic.Pointer[errorfs.Op]
		faulty := errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileClose || calls.Add(1) != int64(failing) {
				return nil
			}
			failed.Store(&op)
			return &fs.PathError{Op: "call", Path: op.Path, Err: errno}
		}))
		_, err := Verify(t.Context(), memOptions(faulty))
		if failed.Load() == nil {
			testcheck.Must(t, err)
			if failing < 20 {
				t.Fatalf("only %d calls were made", failing)
			}
			return
		}
		if _, corrupt := errors.AsType[*corruptError](err); corrupt {
			t.Errorf("%v in %+v gives: %v", errno, *failed.Load(), err)
		}
	}
	t.Fatal("the calls do not end")
}

package store

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// loanOp borrows some bytes, and writes nothing.
type loanOp struct {
	size int
	done chan error
}

func (o *loanOp) Size() int      { return o.size }
func (*loanOp) Room() Room       { return RoomReserve }
func (*loanOp) Borrows() bool    { return true }
func (*loanOp) Apply(*Batch)     {}
func (o *loanOp) Done(err error) { o.done <- err }

// A loan, with its copy in the log, ends halfway between the two thresholds.
func TestLoansLeaveRoomForSmallWrites(t *testing.T) {
	const mib = 1 << 20
	fs := &usageFS{FS: vfs.NewMem()}
	fs.avail.Store(1 << 30)
	s := mustOpen(t, memOptions(fs))
	defer func() { _ = s.Close() }()

	for _, step := range []struct {
		free     uint64
		size     int
		accepted bool
	}{
		{128 * mib, 60 * mib, true}, // Any message is accepted until the disk is full.
		{127 * mib, 15 * mib, true},
		{127 * mib, 16 * mib, false},
		{99 * mib, mib, true},
		{97 * mib, mib, false},
		{95 * mib, 1, false},
	} {
		fs.avail.Store(step.free)
		op := &loanOp{size: step.size, done: make(chan error, 1)}
		if err := s.Submit(t.Context(), op); err != nil {
			t.Fatal(err)
		}
		if err := <-op.done; (err == nil) != step.accepted || (err != nil && !errors.Is(err, ErrDiskFull)) {
			t.Errorf("a loan of %d bytes with %d free: %v", step.size, step.free, err)
		}
		if err := try(t, s, RoomReserve); err != nil {
			t.Errorf("a small write with %d bytes free: %v", step.free, err)
		}
	}
}

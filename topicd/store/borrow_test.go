package store

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// loanOp borrows some bytes, and writes nothing.
type loanOp struct {
	size int
	loan Loan
	done chan error
}

func (o *loanOp) Size() int      { return o.size }
func (*loanOp) Room() Room       { return RoomReserve }
func (o *loanOp) Loan() Loan     { return o.loan }
func (*loanOp) Apply(*Batch)     {}
func (o *loanOp) Done(err error) { o.done <- err }

// A loan, with its copy in the log, ends halfway between the two thresholds, or after a quarter if it is shared.
func TestLoansLeaveRoomForSmallWrites(t *testing.T) {
	const mib = 1 << 20
	fs := &usageFS{FS: vfs.NewMem()}
	fs.avail.Store(1 << 30)
	s := mustOpen(t, memOptions(fs))
	defer func() { _ = s.Close() }()

	for _, step := range []struct {
		free     uint64
		size     int
		loan     Loan
		accepted bool
	}{
		{128 * mib, 60 * mib, LoanShared, true}, // Any message is accepted until the disk is full.
		{127 * mib, 7 * mib, LoanShared, true},
		{127 * mib, 8 * mib, LoanShared, false},
		{127 * mib, 15 * mib, LoanUrgent, true},
		{127 * mib, 16 * mib, LoanUrgent, false},
		{111 * mib, 1, LoanShared, false},
		{99 * mib, mib, LoanUrgent, true},
		{97 * mib, mib, LoanUrgent, false},
		{95 * mib, 1, LoanUrgent, false},
	} {
		fs.avail.Store(step.free)
		op := &loanOp{size: step.size, loan: step.loan, done: make(chan error, 1)}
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

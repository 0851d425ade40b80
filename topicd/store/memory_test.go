package store

import (
	"context"
	"testing"
)

// notingOp records that it is done, and may submit another op while it is applied.
type notingOp struct {
	apply func()
	done  chan error
}

func (*notingOp) Size() int        { return 0 }
func (*notingOp) Room() Room       { return RoomData }
func (o *notingOp) Apply(*Batch)   { o.apply() }
func (o *notingOp) Done(err error) { o.done <- err }

func TestCommitNow(t *testing.T) {
	newOp := func(apply func()) *notingOp { return &notingOp{apply, make(chan error, 1)} }
	disk, err := Open(Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if disk.CommitNow(newOp(func() {})) {
		t.Error("a store on disk committed in the caller's goroutine")
	}
	memory, err := Open(Options{Dir: "memory", MemoryBytes: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	nested := newOp(func() {})
	first := newOp(func() {
		if memory.CommitNow(nested) {
			t.Error("two rounds overlap")
		} else if err := memory.Submit(context.Background(), nested); err != nil {
			t.Error(err)
		}
	})
	if !memory.CommitNow(first) || len(first.done) != 1 {
		t.Fatal("an idle store in memory did not complete the op")
	}
	for _, err := range []error{<-first.done, <-nested.done, disk.Close(), memory.Close()} {
		if err != nil {
			t.Error(err)
		}
	}
	if memory.CommitNow(newOp(func() {})) {
		t.Error("a closed store accepted an op")
	}
}

package topicd

import (
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

func TestRejectWriteLeavesAGap(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1)
		w := ts.mustWriter(t, "t", "p", 0)
		w.write(1, "a")
		defer control.RejectWrite("t")()
		w.request(1, message(2, "rejected"))
		w.request(1, message(3, "stored"))
		synctest.Wait()
		if m := w.recv(); m.GetStatus() != Ydb.StatusIds_OVERLOADED {
			t.Fatalf("got %v, want OVERLOADED", m)
		}
		w = ts.mustWriter(t, "t", "p", 0)
		if last := w.init.GetLastSeqNo(); last != 3 {
			t.Errorf("the last sequence number is %d, want 3", last)
		}
		if offset := w.write(4, "b").GetWritten().GetOffset(); offset != 2 {
			t.Errorf("the next message has offset %d, want 2", offset)
		}
	})
}

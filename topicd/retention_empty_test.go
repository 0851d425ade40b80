package topicd

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// An emptied partition keeps its offsets, sequence numbers and deduplication ids, also across a crash.
func TestEmptiedPartitionKeepsItsState(t *testing.T) {
	fs, control := vfs.NewCrashableMem(), NewControl()
	virtual(t, Options{FS: fs, Control: control}, func(t *testing.T, ts *testServer) {
		ts.createRetained(t, 0, &Ydb_Topic.Consumer{Name: "c", Important: true})
		w := ts.mustWriter(t, "t", "p", 0)
		w.write(6, "a")
		w.writeID(7, "id")
		if err := control.Expire("t"); err != nil {
			t.Fatal(err)
		}
	})
	virtual(t, Options{FS: fs.CrashClone(vfs.CrashCloneCfg{})}, func(t *testing.T, ts *testServer) {
		ts.wantStart(t, "after the restart", 2)
		r := ts.mustReader(t, "t", "c")
		r.accept(0)
		r.credit(1 << 20)
		w := ts.mustWriter(t, "t", "p", 0)
		if last := w.init.GetLastSeqNo(); last != 7 {
			t.Errorf("last sequence number %d, want 7", last)
		}
		if w.writeID(8, "id") {
			t.Error("the deduplication id was forgotten")
		}
		w.write(9, "b")
		if m := r.take(1)[0]; m.GetOffset() != 2 || string(m.GetData()) != "b" {
			t.Errorf("read %v, want b at offset 2", m)
		}
	})
}

func TestRetentionEmptiesPartitions(t *testing.T) {
	virtual(t, Options{EmptyPartitions: true}, func(t *testing.T, ts *testServer) {
		ts.createRetained(t, 0, &Ydb_Topic.Consumer{Name: "c", Important: true})
		ts.fill(t, "t", 0, 5)
		ts.setOffset(t, "c", 4)
		pass(2 * time.Hour)
		ts.wantStart(t, "while the consumer needs the last blob", 0)
		ts.setOffset(t, "c", 5)
		pass(time.Minute)
		ts.wantStart(t, "when all is committed", 5)
		ts.mustWriter(t, "t", "another", 0).write(1, "a")
		ts.setOffset(t, "c", 6)
		pass(59 * time.Minute)
		ts.wantStart(t, "within the retention period", 5)
		pass(2 * time.Minute)
		ts.wantStart(t, "after the retention period", 6)
	})
}

// A reader gets the children of a parent whose messages have all expired unread.
func TestEmptiedParentEnds(t *testing.T) {
	ts, control := startControlled(t, Options{})
	ts.createAuto(t, "t", scaleUp, 1, 0, "c")
	ts.fill(t, "t", 0, 3)
	if err := control.Split("t", 0); err != nil {
		t.Fatal(err)
	}
	if err := control.Expire("t"); err != nil {
		t.Fatal(err)
	}
	r, _ := ts.openReader(t, &readInit{Consumer: "c", AutoPartitioningSupport: true, TopicsReadSettings: []*topicToRead{{Path: "t"}}})
	r.accept(0)
	r.credit(1 << 20)
	if m := r.recv(); len(m.GetEndPartitionSession().GetChildPartitionIds()) != 2 {
		t.Errorf("got %v, want the end of the parent", m)
	}
}

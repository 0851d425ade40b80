package topicd

import (
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// If a child cannot look up IDs in its parents, the whole request is rejected, and a retry succeeds.
func TestParentsDoNotReportIDs(t *testing.T) {
	control := NewControl()
	ts := start(t, Options{Control: control})
	ts.createAuto(t, "t", scaleUp, 1, 0)
	control.LoseParents("/local/t", 1)
	if !ts.mustWriter(t, "t", "p", 0).writeID(1, "a") {
		t.Fatal("a partition without parents asked for them")
	}
	if err := control.Split("t", 0); err != nil {
		t.Fatal(err)
	}
	w := ts.mustWriter(t, "t", "q", 1)
	w.write(1, "has no id")
	w.request(1, message(2, "none"), withID(3, "b"))
	w.wantEnd(Ydb.StatusIds_BAD_REQUEST, "Unable to check duplication info in parent partition")
	w = ts.mustWriter(t, "t", "q", 1)
	if last := w.init.GetLastSeqNo(); last != 1 {
		t.Errorf("%d is written of a request that was refused", last)
	}
	if !w.writeID(3, "b") || w.writeID(4, "a") {
		t.Error("ids of parents and of new messages are not told apart")
	}
}

// If a producer's sequence number is deleted, its open session ends at the next write, and a new session starts
// over.
func TestForgottenProducer(t *testing.T) {
	control := NewControl()
	ts := start(t, Options{Control: control})
	ts.createTopic(t, "t", 1)
	w := ts.mustWriter(t, "t", "p", 0)
	w.write(7, "a")
	if n := control.ForgetProducers("t", 0); n != 1 {
		t.Fatalf("%d producers forgotten, want 1", n)
	}
	w.request(1, message(8, "b"))
	w.wantEnd(Ydb.StatusIds_ABORTED, "Yours maximum written sequence number for session was deleted")
	w = ts.mustWriter(t, "t", "p", 0)
	if last := w.init.GetLastSeqNo(); last != 0 {
		t.Errorf("the forgotten producer is at %d", last)
	}
	if a := w.write(7, "a"); a.GetWritten().GetOffset() != 1 {
		t.Errorf("ack %v", a)
	}
}

func TestOverloadedProducerIDs(t *testing.T) {
	ts, control := startControlled(t, Options{})
	ts.createTopic(t, "t", 1)
	undo := control.OverloadProducerIDs()

	w, m := ts.openWriter(t, &writeInit{Path: "t", ProducerId: "p"})
	w.checkEnd(m, Ydb.StatusIds_UNAVAILABLE, "")
	ts.mustWriter(t, "t", "", 0).write(1, "a")

	undo()
	ts.mustWriter(t, "t", "p", 0).write(1, "a")
}

func TestThroughputLimit(t *testing.T) {
	control := NewControl()
	ts := start(t, Options{Control: control})
	ts.createTopic(t, "t", 1)
	control.LimitThroughput("StreamWrite", 1)
	w, m := ts.openWriter(t, &writeInit{Path: "t", ProducerId: "p"})
	w.checkEnd(m, Ydb.StatusIds_OVERLOADED, "Throughput limit exceeded")
	ts.mustWriter(t, "t", "p", 0).write(1, "a")
}

package topicd

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

// wantSilence fails if recv returns within an hour of virtual time.
func wantSilence[M any](t *testing.T, recv func() (M, error)) {
	t.Helper()
	done := make(chan struct{})
	var m M
	var err error
	go func() { m, err = recv(); close(done) }()
	select {
	case <-done:
		t.Fatalf("got %v, %v; want no response", m, err)
	case <-time.After(time.Hour):
	}
}

func TestStallUnaryCall(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		control.Stall("CreateTopic", "dir", 1)
		ts.createTopic(t, "directory/t", 1)
		wantSilence(t, func() (call, error) {
			return ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "/local/dir/t"})
		})
		ts.createTopic(t, "dir/t", 1)
		if n := control.Calls("CreateTopic"); n != 3 {
			t.Errorf("%d calls counted, want 3", n)
		}
	})
}

func TestStallInit(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1)
		open := ts.mustWriter(t, "t", "p", 0)
		release := control.Stall("StreamWrite", "t", -1)
		for range 2 {
			ctx, cancel := context.WithCancel(t.Context())
			stream, err := ts.client.StreamWrite(ctx)
			if err != nil {
				t.Fatal(err)
			}
			ts.hold(stream)
			(&writer{tb: t, stream: stream}).send(&writeFromClient{
				ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_InitRequest{InitRequest: &writeInit{Path: "t", ProducerId: "p"}},
			})
			wantSilence(t, stream.Recv)
			cancel()
		}
		open.write(1, "a stalled init does not take over the producer id")
		release()
		ts.mustWriter(t, "t", "p", 0).write(2, "b")
	})
}

func TestSilence(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1, "c")
		ts.createTopic(t, "other", 1)
		w, other := ts.mustWriter(t, "t", "p", 0), ts.mustWriter(t, "other", "p", 0)
		r := ts.mustReader(t, "t", "c")
		r.accept(0)
		r.credit(1 << 20)
		synctest.Wait()
		if writers, readers := control.Silence("StreamWrite", "t"), control.Silence("StreamRead", ""); writers != 1 || readers != 1 {
			t.Fatalf("silenced %d writers and %d readers, want one of each", writers, readers)
		}
		w.request(1, message(1, "lost"))
		other.write(1, "a")
		// The new session ends the silent one, whose client is not notified of that either.
		if at := ts.mustWriter(t, "t", "p", 0).write(1, "a").GetWritten(); at == nil || at.GetOffset() != 0 {
			t.Errorf("the write of a new session was acknowledged with %v", at)
		}
		wantSilence(t, w.stream.Recv)
		wantSilence(t, r.stream.Recv)
	})
}

func TestFullDatabase(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control, State: "/local/state"}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1, "c")
		ts.fill(t, "t", 0, 1)
		release := control.FillDatabase()
		ts.createTopic(t, "state/journal", 1)
		ts.setOffset(t, "c", 1)
		w := ts.mustWriter(t, "state/journal", "p", 0)
		begin := time.Now()
		w.request(1, message(1, "rejected"))
		w.wantEnd(Ydb.StatusIds_OVERLOADED, "quota exceeded")
		if held := time.Since(begin); held != time.Minute {
			t.Errorf("the write was held for %v", held)
		}
		w = ts.mustWriter(t, "state/journal", "p", 0)
		w.request(1, message(1, "held"))
		testcheck.Sleep(time.Second)
		release()
		if at := w.acks()[0].GetWritten(); at == nil || at.GetOffset() != 0 {
			t.Errorf("the held write was acknowledged with %v", at)
		}
	})
}

package ydb

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"weak"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/testing/protocmp"

	"sqsgate/internal/ydb/inprocess"
)

func TestInProcessUnary(t *testing.T) {
	s := &server{}
	c := InProcess("/local", inprocess.NewChannel(), s.register)
	req := &Ydb_Topic.DropTopicRequest{Path: "/local/q"}
	resp, err := c.Topics().DropTopic(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	if got := resp.GetOperation().GetStatus(); got != Ydb.StatusIds_SUCCESS {
		t.Errorf("status %v", got)
	}
	if diff := cmp.Diff(req, s.request.Load(), protocmp.Transform()); diff != "" {
		t.Errorf("request changed on the way: %s", diff)
	}
	if got := s.header.Load().Get("x-ydb-database"); len(got) != 1 || got[0] != "/local" {
		t.Errorf("database header %q", got)
	}
	if err := c.Ready(); err != nil {
		t.Errorf("not ready: %v", err)
	}
	if err := c.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestInProcessStream(t *testing.T) {
	c := InProcess("/local", inprocess.NewChannel(), (&server{}).register)
	stream, err := c.Topics().StreamWrite(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if err := stream.Send(writeRequest(make([]byte, i))); err != nil {
			t.Fatal(err)
		}
		m, err := stream.Recv()
		if err != nil {
			t.Fatal(err)
		}
		if got := m.GetWriteResponse().GetAcks()[0].GetWritten().GetOffset(); got != int64(i) {
			t.Fatalf("answer %d to request %d", got, i)
		}
	}
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err == nil {
		t.Error("the stream goes on after its end")
	}
}

func BenchmarkInProcessUnary(b *testing.B) {
	c := InProcess("/local", inprocess.NewChannel(), (&server{}).register)
	req := &Ydb_Topic.DropTopicRequest{Path: "/local/q"}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := c.Topics().DropTopic(b.Context(), req); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkInProcessStream(b *testing.B) {
	for _, size := range []int{1 << 10, 256 << 10} {
		b.Run(fmt.Sprintf("round_trip_%dKiB", size>>10), func(b *testing.B) {
			c := InProcess("/local", inprocess.NewChannel(), (&server{}).register)
			stream, err := c.Topics().StreamWrite(b.Context())
			if err != nil {
				b.Fatal(err)
			}
			req := writeRequest(make([]byte, size))
			b.ReportAllocs()
			for b.Loop() {
				if err := stream.Send(req); err != nil {
					b.Fatal(err)
				}
				if _, err := stream.Recv(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// The context of a stream can refer to the stream's owner, by a value or by the timers of its parent.
func TestEndedStreamIsFreed(t *testing.T) {
	type ownerKey struct{}
	type owner struct{ stream any }
	var freed weak.Pointer[owner]
	synctest.Test(t, func(t *testing.T) {
		o := new(owner)
		freed = weak.Make(o)
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), ownerKey{}, o))
		defer cancel()
		stream, err := InProcess("/local", inprocess.NewChannel(), new(server).register).Topics().StreamRead(ctx)
		if err != nil {
			t.Fatal(err)
		}
		o.stream = stream
	})
	runtime.GC()
	if freed.Value() != nil {
		t.Error("the owner of an ended stream is still in memory")
	}
}

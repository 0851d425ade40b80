package ydb

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/retry"
)

// stoppedConn is the connection of a process that is paused just before it writes word. Every write
// takes a moment, so that data queued meanwhile is sent together.
type stoppedConn struct {
	net.Conn
	word string
	stop time.Duration
}

func (c stoppedConn) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(c.word)) {
		retry.Wait(context.Background(), c.stop, nil)
	}
	defer retry.Wait(context.Background(), time.Millisecond, nil)
	return c.Conn.Write(p)
}

// A drop that a paused process sends when it resumes is not executed.
func TestLateDropIsRejected(t *testing.T) {
	for stop, want := range map[time.Duration]bool{time.Second: true, 5 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			var dropped atomic.Bool
			server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
				var request Ydb_Topic.DropTopicRequest
				if err := stream.RecvMsg(&request); err == nil && request.GetPath() == "/local/queue" {
					dropped.Store(true)
				}
				return stream.SendMsg(&Ydb_Topic.DropTopicResponse{})
			}))
			listener := bufconn.Listen(1 << 20)
			go func() { _ = server.Serve(listener) }() // until Stop
			defer server.Stop()
			client, err := grpc.NewClient("passthrough:///server", grpc.WithTransportCredentials(insecure.NewCredentials()),
				grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
					conn, err := listener.DialContext(ctx)
					return stoppedConn{conn, "/local/queue", stop}, err
				}))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = client.Close() }()
			l, cc := &link{starting: make(chan struct{}, 1)}, grpc.ClientConnInterface(client)
			l.conn.Store(&cc)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			_, err = Ydb_Topic_V1.NewTopicServiceClient(l).DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: "/local/queue"})
			retry.Wait(t.Context(), time.Minute, nil)
			if dropped.Load() != want || (err == nil) != want {
				t.Errorf("stopped for %v: dropped %v, %v", stop, dropped.Load(), err)
			}
		})
	}
}

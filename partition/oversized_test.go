package partition

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const smallRequestLimit = 10_000

// overGRPC returns a rig whose pool reaches its topic through a real gRPC client and server.
func overGRPC(t *testing.T, serverOption grpc.ServerOption, callOption grpc.CallOption) laneRig {
	server := grpc.NewServer(serverOption)
	testserver.Start(t, topicd.Options{}).Register(server)
	lis := bufconn.Listen(1 << 20)
	go func() { _ = server.Serve(lis) }() // Stop ends it
	t.Cleanup(server.Stop)

	conn, err := grpc.NewClient("passthrough:///memory", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(callOption),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }))
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, conn.Close()) })

	r := laneRig{T: t, topics: Ydb_Topic_V1.NewTopicServiceClient(conn)}
	r.create()
	r.pool = r.newPool(Options{})
	return r
}

// The server's and the client's errors are recognized by their text, which a new version of gRPC could change.
func TestRecordAboveTheRequestLimitIsRejected(t *testing.T) {
	padded := func(number string, size int) []byte { return []byte(number + strings.Repeat(" ", size)) }
	for name, limits := range map[string]struct {
		server grpc.ServerOption
		call   grpc.CallOption
	}{
		"server":              {grpc.MaxRecvMsgSize(smallRequestLimit), grpc.EmptyCallOption{}},
		"after decompression": {grpc.MaxRecvMsgSize(smallRequestLimit), grpc.UseCompressor(gzip.Name)},
		"client":              {grpc.EmptyServerOption{}, grpc.MaxCallSendMsgSize(smallRequestLimit)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := overGRPC(t, limits.server, limits.call)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()

				// The first two records exceed the limit only together.
				messages := inGroup(lowGroup, 1, 2, 3, 4)
				messages[0].Record.Data = padded("1", smallRequestLimit*2/3)
				messages[1].Record.Data = padded("2", smallRequestLimit*2/3)
				messages[2].Record.Data = padded("3", smallRequestLimit)
				lanes := r.pool.Lanes(standard.Path, "copies")
				defer lanes.Disconnect()

				err := lanes.Write(ctx, messages)
				rejected, ok := errors.AsType[*RejectedError](err)
				if !ok || rejected.Number != 3 || !ydb.SettingsRejected(err) || !strings.Contains(err.Error(), "10000") {
					t.Fatalf("got %v, want a rejection of record 3 that names the limit", err)
				}
				testcheck.Must(t, lanes.Write(ctx, messages[3:]))

				send := func(data []byte) error {
					return r.pool.Write(ctx, standard, []Message{{Record: codec.Record{Codec: codec.Raw, Data: data}}})[0].Err
				}
				if err := send(padded("5", smallRequestLimit)); !errors.Is(err, ErrRejected) {
					t.Errorf("a send got %v, want a rejection", err)
				}
				testcheck.Must(t, send([]byte("6")))
				r.want(1, 2, 4, 6)
			})
		})
	}
}

// exhaustedStream fails write requests as an overloaded server does, while failures remain.
type exhaustedStream struct {
	grpc.ServerStream
	failures *atomic.Int64
}

func (s exhaustedStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	if request, ok := m.(*Ydb_Topic.StreamWriteMessage_FromClient); ok && request.GetWriteRequest() != nil && s.failures.Add(-1) >= 0 {
		return errExhausted
	}
	return err
}

var errExhausted = status.Error(codes.ResourceExhausted, "Too many requests")

func TestExhaustedServerIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failures atomic.Int64
		failures.Store(6)
		exhaust := func(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
			if !strings.HasSuffix(info.FullMethod, "/StreamWrite") || failures.Load() <= 0 {
				return next(srv, stream)
			}
			_ = next(srv, mutedAfterFailure{exhaustedStream{stream, &failures}}) // the status below replaces its result
			return errExhausted
		}
		r := overGRPC(t, grpc.StreamInterceptor(exhaust), grpc.EmptyCallOption{})
		lanes := r.pool.Lanes(standard.Path, "copies")
		defer lanes.Disconnect()

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		testcheck.Must(t, lanes.Write(ctx, inGroup(lowGroup, 1)))
		r.want(1)
		if left := failures.Load(); left != 0 {
			t.Errorf("%d failures remain", left)
		}
	})
}

// mutedAfterFailure withholds the YDB status that a topic server sends after a failure, so that the client sees only gRPC's.
type mutedAfterFailure struct{ grpc.ServerStream }

func (s mutedAfterFailure) SendMsg(m any) error {
	if response, ok := m.(*Ydb_Topic.StreamWriteMessage_FromServer); ok && response.GetServerMessage() == nil {
		return nil
	}
	return s.ServerStream.SendMsg(m)
}

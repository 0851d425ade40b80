package ydb

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/anypb"

	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
)

// withLimitedServer connects to a server in memory. A limit of 0 means that it announces none.
func withLimitedServer(t *testing.T, limit uint32, test func(t *testing.T, c *Conn)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		lis := bufconn.Listen(32 << 10)
		var calls atomic.Int64
		g := grpc.NewServer(grpc.MaxConcurrentStreams(limit),
			grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
			grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
				// Calls overlap, and end in another order than they began.
				stagger := time.Duration(calls.Add(1)*137%500) * time.Microsecond
				retry.Wait(ctx, 750*time.Microsecond+stagger, nil)
				return handler(ctx, req)
			}))
		(&server{port: 1}).register(g)
		go func() { _ = g.Serve(lis) }() // it ends with Stop
		t.Cleanup(g.Stop)
		c := dial(t, Options{
			DSN:           "grpc://127.0.0.1:1/local",
			ProbeInterval: time.Second,
			Dial:          func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) },
		})
		testcheck.EventuallySucceeds(t, 10*time.Second, "connecting", c.Ready)
		test(t, c)
	})
}

// exchange opens a session, which lasts as long as ctx, and makes one round trip on it.
func exchange(ctx context.Context, c *Conn) error {
	ctx, cancel := context.WithCancel(ctx)
	return Await(cancel, func() error {
		stream, err := c.Topics().StreamWrite(ctx)
		if err == nil {
			err = stream.Send(writeRequest(nil))
		}
		if err == nil {
			_, err = stream.Recv()
		}
		return err
	})
}

func concurrently(t *testing.T, n int, call func() error) {
	t.Helper()
	var calls sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		calls.Go(func() { errs[i] = call() })
	}
	calls.Wait()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestConnectionsFollowTheStreamLimit(t *testing.T) {
	// With many CPUs, sessions spread over further connections. With more than one, virtual time can crash the race detector.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for limit, connections := range map[uint32]int{0: 1, 100: 3, 4: 75} {
		t.Run(fmt.Sprint("limit=", limit), func(t *testing.T) {
			withLimitedServer(t, limit, func(t *testing.T, c *Conn) {
				want := func(streams, connections int) {
					t.Helper()
					synctest.Wait()
					if c.Streams() != streams || c.SessionConnections() != connections {
						t.Errorf("%d streams on %d connections, want %d on %d", c.Streams(), c.SessionConnections(), streams, connections)
					}
				}
				ctx, cancel := context.WithCancel(t.Context())
				concurrently(t, 300, func() error { return exchange(ctx, c) })
				want(300, connections)
				if err := drop(t.Context(), c); err != nil {
					t.Errorf("a control call: %v", err)
				}
				cancel()
				want(0, connections)
				concurrently(t, 1, func() error { return exchange(t.Context(), c) })
				testcheck.Sleep(sessionConnIdle + time.Second)
				want(1, 1)
			})
		})
	}
}

func TestSessionConnectionsAreBounded(t *testing.T) {
	withLimitedServer(t, 2, func(t *testing.T, c *Conn) {
		concurrently(t, 2*maxSessionConns, func() error { return exchange(t.Context(), c) })
		if err := exchange(t.Context(), c); !Retryable(err) || !strings.Contains(err.Error(), "limit of 2 streams") {
			t.Errorf("one more session: %v", err)
		}
		if err := drop(t.Context(), c); err != nil {
			t.Errorf("a control call: %v", err)
		}
	})
}

// Each deletion needs two streams at a time.
func TestDeletionsDoNotWaitForEachOther(t *testing.T) {
	withLimitedServer(t, 100, func(t *testing.T, c *Conn) {
		concurrently(t, 1000, func() error { return drop(t.Context(), c) })
	})
}

// renamedNode is a discovery service whose node has a certificate for another name than its address.
type renamedNode struct {
	Ydb_Discovery_V1.UnimplementedDiscoveryServiceServer
}

func (renamedNode) ListEndpoints(context.Context, *Ydb_Discovery.ListEndpointsRequest) (*Ydb_Discovery.ListEndpointsResponse, error) {
	result, err := anypb.New(&Ydb_Discovery.ListEndpointsResult{
		Endpoints: []*Ydb_Discovery.EndpointInfo{{Address: "127.0.0.2", Port: 1, NodeId: 1, Ssl: true, SslTargetNameOverride: "127.0.0.1"}},
	})
	return &Ydb_Discovery.ListEndpointsResponse{
		Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: result},
	}, err
}

func TestSessionsUseTheNodesTLSName(t *testing.T) {
	cert := newSelfSigned(t, "127.0.0.1", time.Hour)
	config := cert.serverConfig()
	config.NextProtos = []string{"h2"}
	lis, g := bufconn.Listen(32<<10), grpc.NewServer(grpc.MaxConcurrentStreams(2))
	Ydb_Discovery_V1.RegisterDiscoveryServiceServer(g, renamedNode{})
	Ydb_Topic_V1.RegisterTopicServiceServer(g, &server{})
	go func() { _ = g.Serve(tls.NewListener(lis, config)) }() // it ends with Stop
	t.Cleanup(g.Stop)
	c := dial(t, Options{
		DSN: "grpcs://127.0.0.1:1/local", CAFile: cert.certFile,
		Dial: func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) },
	})
	testcheck.EventuallySucceeds(t, 10*time.Second, "connecting", c.Ready)
	concurrently(t, 5, func() error { return exchange(t.Context(), c) })
	if n := c.SessionConnections(); n != 3 {
		t.Errorf("%d connections, want 3", n)
	}
}

func TestSettingsParser(t *testing.T) {
	limitOf := func(n uint32) http2.Setting { return http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: n} }
	for _, chunk := range []int{1, 4, 1000} {
		var wire bytes.Buffer
		framer, parser := http2.NewFramer(&wire, nil), settingsParser{limit: new(atomic.Int64)}
		expect := func(want int64, err error) {
			t.Helper()
			for wire.Len() > 0 {
				parser.parse(wire.Next(chunk))
			}
			if got := parser.limit.Load(); err != nil || got != want {
				t.Errorf("in chunks of %d: limit %d, want %d (%v)", chunk, got, want, err)
			}
		}
		expect(noStreamLimit, framer.WriteSettings())
		expect(100, framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 7}, limitOf(100)))
		expect(100, framer.WriteSettingsAck())
		expect(100, framer.WriteData(1, false, []byte{0, 3, 0, 0, 0, 5}))
		expect(1, framer.WriteSettings(limitOf(0)))
	}
}

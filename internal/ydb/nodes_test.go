package ydb

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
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
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
)

// virtualNode is a clusterNode in virtual time. It always answers pings.
type virtualNode struct {
	clusterNode
	listener  *bufconn.Listener
	delay     atomic.Int64 // of each unary call, ns
	down      atomic.Bool  // calls fail as without a connection
	rejects   atomic.Bool  // probes get the status UNAVAILABLE
	listsNone atomic.Bool
	sessions  atomic.Int32 // that are open
}

func (n *virtualNode) intercept(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	if !retry.Wait(ctx, time.Duration(n.delay.Load()), nil) || n.down.Load() {
		return nil, status.Error(codes.Unavailable, "the node is down")
	}
	if n.listsNone.Load() {
		return (&clusterNode{endpoints: new(Ydb_Discovery.ListEndpointsResult)}).ListEndpoints(ctx, nil)
	}
	return next(ctx, request)
}

func (n *virtualNode) WhoAmI(context.Context, *Ydb_Discovery.WhoAmIRequest) (*Ydb_Discovery.WhoAmIResponse, error) {
	code := Ydb.StatusIds_GENERIC_ERROR // as for an anonymous user
	if n.rejects.Load() {
		code = Ydb.StatusIds_UNAVAILABLE
	}
	return &Ydb_Discovery.WhoAmIResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: code}}, nil
}

func (n *virtualNode) StreamRead(stream Ydb_Topic_V1.TopicService_StreamReadServer) error {
	n.sessions.Add(1)
	defer n.sessions.Add(-1)
	<-stream.Context().Done()
	return nil
}

// virtualCluster has the nodes 1 to 3. The address of the DSN leads to node 0, which discovery does not list.
type virtualCluster struct {
	t       *testing.T
	nodes   [4]virtualNode
	nodeAt  map[uint16]int32
	address atomic.Int32 // the node that the address leads to
	conn    *Conn
	log     testcheck.Log
	ended   atomic.Int32 // sessions that were ended for a silent node
	reading sync.WaitGroup
}

const firstPort = 2000

// layout is what discovery lists, and how the nodes are chosen.
type layout struct {
	balancer  Balancer
	endpoints []*Ydb_Discovery.EndpointInfo
	nodeAt    map[uint16]int32 // by port
}

func inVirtualCluster(t *testing.T, test func(t *testing.T, c *virtualCluster)) {
	t.Helper()
	inLayout(t, threeNodes(), test)
}

func threeNodes() layout {
	l := layout{nodeAt: make(map[uint16]int32)}
	for id := uint16(1); id <= 3; id++ {
		l.endpoints = append(l.endpoints, &Ydb_Discovery.EndpointInfo{Address: "127.0.0.1", Port: uint32(firstPort + id), NodeId: uint32(id)})
		l.nodeAt[firstPort+id] = int32(id)
	}
	return l
}

func inLayout(t *testing.T, l layout, test func(t *testing.T, c *virtualCluster)) {
	t.Helper()
	whileConnecting(t, l, func(*virtualCluster) {}, func(t *testing.T, c *virtualCluster) {
		testcheck.Must(t, c.conn.AwaitReady(t.Context(), time.Second))
		test(t, c)
	})
}

// whileConnecting calls prepare before the connection is dialed, and does not wait for the connection.
func whileConnecting(
	t *testing.T, l layout, prepare func(*virtualCluster), test func(t *testing.T, c *virtualCluster),
) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &virtualCluster{t: t, nodeAt: l.nodeAt}
		endpoints := &Ydb_Discovery.ListEndpointsResult{Endpoints: l.endpoints}
		for i := range c.nodes {
			n := &c.nodes[i]
			n.endpoints = endpoints
			n.listener = bufconn.Listen(1 << 20)
			anyPings := keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}
			server := grpc.NewServer(grpc.UnaryInterceptor(n.intercept), grpc.KeepaliveEnforcementPolicy(anyPings))
			Ydb_Topic_V1.RegisterTopicServiceServer(server, n)
			Ydb_Discovery_V1.RegisterDiscoveryServiceServer(server, n)
			go func() { _ = server.Serve(n.listener) }() // until Stop
			t.Cleanup(server.Stop)
		}

		prepare(c)

		var err error
		c.conn, err = Dial(t.Context(), Options{DSN: "grpc://127.0.0.1:2000/local", Balancer: l.balancer, Dial: c.dial, Logger: slog.New(slog.NewTextHandler(&c.log, nil))})
		testcheck.Must(t, err)
		t.Cleanup(func() {
			testcheck.Must(t, c.conn.Close(context.Background()))
			c.reading.Wait()
		})
		test(t, c)
	})
}

func (c *virtualCluster) dial(ctx context.Context, address string) (net.Conn, error) {
	id := c.nodeAt[netip.MustParseAddrPort(address).Port()]
	if id == 0 {
		id = c.address.Load()
	}
	return c.nodes[id].listener.DialContext(ctx)
}

// openSessions opens so many that a usable node gets none only once in 10^17 times.
func (c *virtualCluster) openSessions() {
	c.t.Helper()
	for range 100 {
		stream, err := c.conn.Topics().StreamRead(c.t.Context())
		testcheck.Must(c.t, err)
		c.reading.Go(func() {
			if _, err := stream.Recv(); errors.Is(err, errSilentNode) {
				c.ended.Add(1)
			}
		})
	}
	synctest.Wait()
}

func (c *virtualCluster) wantReady(d time.Duration) {
	c.t.Helper()
	for range d / (100 * time.Millisecond) {
		testcheck.Sleep(100 * time.Millisecond)
		testcheck.Must(c.t, c.conn.Ready())
	}
	synctest.Wait()
}

func TestCallsAvoidASilentNode(t *testing.T) {
	inVirtualCluster(t, func(t *testing.T, c *virtualCluster) {
		c.openSessions()
		bad := &c.nodes[1]
		had := bad.sessions.Load()

		bad.delay.Store(int64(time.Hour))
		c.wantReady(nodeProbeInterval + nodeLag)
		if ended := c.ended.Load(); ended != had {
			t.Errorf("%d sessions have ended, want the %d of the silent node", ended, had)
		}

		for range 60 { // Each discovery lifts the balancer's ban.
			c.wantReady(500 * time.Millisecond)
			_, err := c.conn.Topics().DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "q"})
			testcheck.Must(t, err)
		}
		c.openSessions()
		if n := bad.sessions.Load(); n != 0 {
			t.Errorf("the silent node has %d sessions", n)
		}
		if n := strings.Count(c.log.String(), "level=WARN"); n != 1 {
			t.Errorf("want one warning:\n%s", &c.log)
		}
	})
}

func TestSlowClusterKeepsItsSessions(t *testing.T) {
	for _, delays := range [][]time.Duration{{time.Hour, time.Hour, time.Hour}, {time.Second, 2 * time.Second, 4 * time.Second}} {
		inVirtualCluster(t, func(t *testing.T, c *virtualCluster) {
			c.openSessions()
			for i, delay := range delays {
				c.nodes[i+1].delay.Store(int64(delay))
			}

			testcheck.Sleep(time.Minute)
			if n := c.ended.Load(); n != 0 {
				t.Errorf("with the delays %v, %d sessions have ended", delays, n)
			}
		})
	}
}

func TestRestartedNodeGetsSessionsAgain(t *testing.T) {
	inVirtualCluster(t, func(t *testing.T, c *virtualCluster) {
		c.openSessions()
		restarted := &c.nodes[1]
		restarted.down.Store(true)
		c.wantReady(5 * time.Second)
		c.openSessions()
		if n := restarted.sessions.Load(); n != 0 {
			t.Fatalf("the stopped node has %d sessions", n)
		}

		restarted.down.Store(false)
		c.wantReady(nodeProbeInterval + c.conn.link.opts.ProbeInterval)
		c.openSessions()
		if restarted.sessions.Load() == 0 {
			t.Error("the restarted node has no session")
		}
	})
}

func TestFailingDiscoveryIsReported(t *testing.T) {
	inVirtualCluster(t, func(t *testing.T, c *virtualCluster) {
		c.nodes[0].delay.Store(int64(time.Hour))
		c.wantReady(20 * time.Second)
		if n := c.conn.FailedDiscoveries(); n != 3 {
			t.Errorf("%d discoveries have failed, want those that began after 3, 8 and 13 s", n)
		}
		if n := strings.Count(c.log.String(), "discovery of YDB nodes failed"); n != 1 {
			t.Errorf("want one warning:\n%s", &c.log)
		}

		c.address.Store(1)
		c.wantReady(time.Minute)
		if n := c.conn.FailedDiscoveries(); n != 4 {
			t.Errorf("%d discoveries have failed, although the address has led to a running node since the fourth", n)
		}
	})
}

func TestUnavailableNodeIsAvoided(t *testing.T) {
	inVirtualCluster(t, func(t *testing.T, c *virtualCluster) {
		c.openSessions()
		c.nodes[1].rejects.Store(true)
		c.wantReady(nodeProbeInterval)

		c.openSessions()
		if n := c.nodes[1].sessions.Load(); n != 0 {
			t.Errorf("the node has %d sessions", n)
		}
	})
}

func TestEmptyListOfNodesEndsNoSession(t *testing.T) {
	inVirtualCluster(t, func(t *testing.T, c *virtualCluster) {
		c.openSessions()
		c.nodes[0].listsNone.Store(true)
		c.wantReady(20 * time.Second)

		if open, failed := c.conn.Streams(), c.conn.FailedDiscoveries(); open != 100 || failed == 0 {
			t.Errorf("%d of 100 sessions are open, and %d discoveries have failed", open, failed)
		}
	})
}

func TestCloseDoesNotWaitForADiscovery(t *testing.T) {
	inVirtualCluster(t, func(t *testing.T, c *virtualCluster) {
		c.nodes[0].delay.Store(int64(time.Hour))
		c.wantReady(4 * time.Second)

		began := time.Now()
		testcheck.Must(t, c.conn.Close(t.Context()))
		if took := time.Since(began); took > 0 {
			t.Errorf("closing took %v", took)
		}
	})
}

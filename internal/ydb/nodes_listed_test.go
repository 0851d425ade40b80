package ydb

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// dataCenters returns a layout in which node 1 stands for some near nodes, and node 2 is far away. The SDK measures the
// distance with real TCP connections, so each near node has a real listener. Port 0 refuses them.
func dataCenters(t *testing.T, near int) layout {
	t.Helper()
	l := layout{
		balancer:  BalancerNearestDC,
		endpoints: []*Ydb_Discovery.EndpointInfo{{Address: "127.0.0.1", Port: 0, NodeId: 1000, Location: "far"}},
		nodeAt:    map[uint16]int32{0: 2},
	}
	for id := range uint32(near) {
		listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		testcheck.Must(t, err)
		t.Cleanup(func() { testcheck.Must(t, listener.Close()) })

		port := netip.MustParseAddrPort(listener.Addr().String()).Port()
		l.endpoints = append(l.endpoints, &Ydb_Discovery.EndpointInfo{Address: "127.0.0.1", Port: uint32(port), NodeId: id + 1, Location: "near"})
		l.nodeAt[port] = 1
	}
	return l
}

func TestNearestDCLeavesAHungDataCenterAndReturns(t *testing.T) {
	for _, size := range []int{1, maxChoices + 2} {
		t.Run(fmt.Sprint(size, " near nodes"), func(t *testing.T) {
			if size > 1 {
				testsize.Slow(t)
			}
			inLayout(t, dataCenters(t, size), func(t *testing.T, c *virtualCluster) {
				near, far := &c.nodes[1], &c.nodes[2]
				wantSessions := func(when string, atNear, atFar int32) {
					t.Helper()
					c.openSessions()
					if n, f := near.sessions.Load(), far.sessions.Load(); n != atNear || f != atFar {
						t.Fatalf("%s, %d sessions are near and %d are far, want %d and %d", when, n, f, atNear, atFar)
					}
				}
				wantSessions("at first", 100, 0)

				near.delay.Store(int64(time.Hour))
				c.wantReady(nodeProbeInterval + nodeLag)
				wantSessions("during the outage", 0, 100)
				for range 14 { // Each discovery lifts the balancer's bans.
					c.wantReady(500 * time.Millisecond)
					_, err := c.conn.Topics().DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "q"})
					testcheck.Must(t, err)
				}

				near.delay.Store(0)
				c.wantReady(nodeProbeInterval + nodeLag + c.conn.link.opts.ProbeInterval)
				wantSessions("after the outage", 100, 100)
			})
		})
	}
}

// nodeFaults are the ways in which a listed node can be out of reach.
func nodeFaults() map[string]func(*virtualNode) {
	return map[string]func(*virtualNode){
		"refusing": func(n *virtualNode) { _ = n.listener.Close() }, // It cannot fail.
		"silent":   func(n *virtualNode) { n.delay.Store(int64(time.Hour)) },
	}
}

func wantRemedy(t *testing.T, c *virtualCluster, err error, cause string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), cause) || !strings.Contains(err.Error(), "--ydb-balancer single") {
		t.Errorf("the error is %v, want %q and the remedy", err, cause)
	}
	if n := c.log.Count("level=WARN", cause, "--ydb-balancer single"); n != 1 {
		t.Errorf("want one warning with %q and the remedy:\n%s", cause, &c.log)
	}
}

func TestNoListedNodeCanBeReached(t *testing.T) {
	for name, fault := range nodeFaults() {
		t.Run(name, func(t *testing.T) {
			prepare := func(c *virtualCluster) {
				for id := 1; id <= 3; id++ {
					fault(&c.nodes[id])
				}
			}
			whileConnecting(t, threeNodes(), prepare, func(t *testing.T, c *virtualCluster) {
				err := c.conn.AwaitReady(t.Context(), 20*time.Second)
				const want = "cannot be reached (3 of 3), such as 127.0.0.1:2001, 127.0.0.1:2002, 127.0.0.1:2003: "
				wantRemedy(t, c, err, want)
			})

			single := threeNodes()
			single.balancer = BalancerSingle
			whileConnecting(t, single, prepare, func(t *testing.T, c *virtualCluster) {
				testcheck.Must(t, c.conn.AwaitReady(t.Context(), time.Second))
				testcheck.Must(t, c.conn.UnreachedNodes())
			})
		})
	}
}

func TestOneListedNodeIsEnough(t *testing.T) {
	for name, fault := range nodeFaults() {
		t.Run(name, func(t *testing.T) {
			prepare := func(c *virtualCluster) {
				fault(&c.nodes[1])
				fault(&c.nodes[3])
			}
			whileConnecting(t, threeNodes(), prepare, func(t *testing.T, c *virtualCluster) {
				testcheck.Must(t, c.conn.AwaitReady(t.Context(), 0))
				for range 50 {
					_, err := c.conn.Topics().DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "q"})
					testcheck.Must(t, err)
				}
				const want = "cannot be reached (2 of 3), such as 127.0.0.1:2001, 127.0.0.1:2003: "
				wantRemedy(t, c, c.conn.UnreachedNodes(), want)
			})
		})
	}
}

func TestConnectsOnceAListedNodeResponds(t *testing.T) {
	prepare := func(c *virtualCluster) {
		for id := 1; id <= 3; id++ {
			c.nodes[id].down.Store(true)
		}
	}
	whileConnecting(t, threeNodes(), prepare, func(t *testing.T, c *virtualCluster) {
		if c.conn.AwaitReady(t.Context(), time.Second) == nil {
			t.Fatal("the connection is ready without a node")
		}
		for id := 1; id <= 3; id++ {
			c.nodes[id].down.Store(false)
		}
		testcheck.Must(t, c.conn.AwaitReady(t.Context(), 10*time.Second))
		testcheck.Must(t, c.conn.UnreachedNodes())
	})
}

// A proxy that adds or ends TLS leads to nodes that the SDK ignores.
func TestListedNodesDifferInTLS(t *testing.T) {
	l := threeNodes()
	for _, endpoint := range l.endpoints {
		endpoint.Ssl = true
	}
	whileConnecting(t, l, func(*virtualCluster) {}, func(t *testing.T, c *virtualCluster) {
		wantRemedy(t, c, c.conn.AwaitReady(t.Context(), time.Second), "discovery lists only nodes with TLS")
	})
}

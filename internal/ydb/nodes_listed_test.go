package ydb

import (
	"fmt"
	"net"
	"net/netip"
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

package ydb

import (
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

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
				wantRemedy(t, c, err, "cannot be reached (3 of 3), such as 127.0.0.1:2001, 127.0.0.1:2002, 127.0.0.1:2003: ")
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
				wantRemedy(t, c, c.conn.UnreachedNodes(), "cannot be reached (2 of 3), such as 127.0.0.1:2001, 127.0.0.1:2003: ")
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

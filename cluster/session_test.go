package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
)

// wantNoTakeover checks for a while that no gateway may take over more queues than it has now.
func wantNoTakeover(t *testing.T, d time.Duration, fault func(), all ...*gateway) {
	t.Helper()
	var shares []int
	for _, g := range all {
		shares = append(shares, g.mandates())
	}
	fault()
	for end := time.Now().Add(d); time.Now().Before(end); testcheck.Sleep(250 * time.Millisecond) {
		for i, g := range all {
			if n := g.mandates(); n > shares[i] {
				t.Fatalf("%s has %d queues instead of %d; it sees %v", g.opts.Name, n, shares[i], g.names())
			}
		}
	}
	wantServing(t, all...)
	for _, g := range all {
		if n := g.counter(t, evictions); n != 0 {
			t.Errorf("%s saw %v evictions", g.opts.Name, n)
		}
	}
}

func TestOutageMovesNoQueue(t *testing.T) {
	testsize.Slow(t)
	for _, d := range []time.Duration{time.Second, 3 * time.Second, 4 * time.Second, 8 * time.Second, time.Minute} {
		t.Run(fmt.Sprint("tablet ", d), func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				restart := func() { testcheck.Must(t, s.control.RestartCoordinationNode(node, d)) }
				wantNoTakeover(t, d+15*time.Second, restart, s.start("a"), s.start("b"), s.start("c"))
			})
		})
		t.Run(fmt.Sprint("network ", d), func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				all := []*gateway{s.start("a"), s.start("b"), s.start("c")}
				wantNoTakeover(t, d+15*time.Second, func() {
					for i, g := range all { // they reconnect up to a tenth of the outage apart
						g.link.hold(d + time.Duration(i)*d/20)
					}
				}, all...)
			})
		})
	}
}

func TestSlowRoundTrips(t *testing.T) {
	for _, slow := range []int{1, 3} {
		t.Run(fmt.Sprint(slow), func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				all := []*gateway{s.start("a"), s.start("b"), s.start("c")}
				for _, g := range all[:slow] {
					g.link.roundTrip.Store(int64(700 * time.Millisecond))
				}
				for range 100 {
					testcheck.Sleep(170 * time.Millisecond)
					wantServing(t, all...)
				}
				d := s.launch("d")
				d.link.roundTrip.Store(int64(700 * time.Millisecond))
				testcheck.Sleep(10 * time.Second)
				wantServing(t, append(all, d)...)
			})
		})
	}
}

func TestCutOffGatewayStopsBeforeItIsEvicted(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		b.link.hold(35 * time.Second)
		testcheck.Eventually(t, 2*timeout, "a sees only itself", func() bool { return a.sees("a") })
		wantExcluded(t, b, "no session on coordination node "+node)
		testcheck.Sleep(25 * time.Second)
		if !b.sees() {
			t.Errorf("without a session b still sees %v", b.names())
		}
		testcheck.Sleep(7 * time.Second)
		wantServing(t, a, b)
	})
}

func TestLastGatewayRejoinsAtOnce(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		for range 5 {
			a.link.hold(5 * time.Second)
			testcheck.Sleep(5500 * time.Millisecond)
			wantServing(t, a, b)
		}
		a.link.hold(5 * time.Second)
		testcheck.Sleep(4500 * time.Millisecond)
		s.kill(b)
		testcheck.Eventually(t, 2*time.Second, "a has all mandates", func() bool { return a.mandates() == 100 })
	})
}

func TestExpiredSessionIsReplaced(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		sessions, err := s.control.CoordinationSessions(node)
		testcheck.Must(t, err)
		testcheck.Must(t, s.control.ExpireCoordinationSession(node, sessions[1].GetSessionId()))
		testcheck.Sleep(8 * time.Millisecond)
		wantExcluded(t, b, "SESSION_EXPIRED")
		testcheck.Sleep(200 * time.Millisecond)
		wantServing(t, a, b)
	})
}

func TestDroppedNodeIsRecreated(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		wantNoTakeover(t, 3*time.Second, func() {
			resp, err := s.conn.Coordination().DropNode(t.Context(), &Ydb_Coordination.DropNodeRequest{Path: node})
			testcheck.Must(t, ydb.Operation(resp.GetOperation(), err, nil))
		}, s.start("a"), s.start("b"), s.start("c"))
	})
}

func TestSilentStreamIsReplaced(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		wantNoTakeover(t, 10*time.Second, func() {
			if n := s.control.Silence("Session", ""); n != 2 {
				t.Errorf("%d streams were open", n)
			}
		}, s.start("a"), s.start("b"))
	})
}

func TestJoinsAfterAStartWithoutResponse(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.control.Stall("Session", "", 1)
		wantServing(t, s.start("a"))
	})
}

func TestRejectedCreateIsReportedAndRetriedRarely(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.control.Fail("CreateNode", 1000, Ydb.StatusIds_UNAUTHORIZED)
		a := s.launch("a")
		testcheck.Sleep(time.Minute)
		wantExcluded(t, a, "creating coordination node "+node+": ydb: UNAUTHORIZED")
		if n := s.control.Calls("CreateNode"); n > 8 {
			t.Errorf("%d attempts in a minute", n)
		}
	})
}

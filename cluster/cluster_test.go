package cluster_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"sqsgate/cluster"
	"sqsgate/cluster/members"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

const evictions = "sqsgate_gateways_expelled_total"

func TestMembersAgree(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		all := []*gateway{s.launch("a"), s.launch("b"), s.launch("c")}
		testcheck.Sleep(time.Second)
		wantServing(t, all...)
		for i := range 100 {
			queue := fmt.Sprint("q", i)
			owner, _, _ := all[0].Home(queue)
			for _, g := range all {
				if got, here, ok := g.Home(queue); !ok || got.ID != owner.ID || here != (g.opts.ID == owner.ID) || g.Mandate(queue) != here {
					t.Fatalf("%s: owner of %s is %+v, here %v, want %+v", g.opts.Name, queue, got, here, owner)
				}
			}
		}
		for _, g := range all {
			if g.mandates() == 0 || g.Version() != all[0].Version() {
				t.Errorf("%s has %d queues and view %d, a has view %d", g.opts.Name, g.mandates(), g.Version(), all[0].Version())
			}
		}
	})
}

func TestOnlyTheFirstGatewayCallsTheSchema(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a := s.start("a")
		operations, sessions := s.control.SchemaOperations(), s.control.Calls("Session")
		b := s.start("b")
		reads := s.control.Calls("StreamRead")
		testcheck.Sleep(time.Minute)
		wantServing(t, a, b)
		for what, n := range map[string]int{
			"schema operations": s.control.SchemaOperations() - operations, "write sessions": s.control.Calls("StreamWrite"),
			"read sessions": s.control.Calls("StreamRead") - reads, "further session streams": s.control.Calls("Session") - sessions - 1,
		} {
			if n != 0 {
				t.Errorf("%d %s, want none", n, what)
			}
		}
	})
}

func TestJoinWaitsForAfter(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		after := make(chan struct{})
		a := s.launch("a", func(o *cluster.Options) { o.After = after })
		testcheck.Sleep(time.Minute)
		wantExcluded(t, a, "not registered yet")
		if n := s.control.Calls("Session"); n != 0 {
			t.Errorf("%d sessions", n)
		}
		close(after)
		testcheck.Sleep(time.Second)
		wantServing(t, a)
	})
}

func TestLeave(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		view := a.Version()
		testcheck.Must(t, b.Leave(t.Context()))
		testcheck.Sleep(50 * time.Millisecond)
		wantServing(t, a)
		wantExcluded(t, b, "has left")
		if others := a.Others(); len(others) != 1 || others[0].Name != "b" || !b.sees("a") || a.Version() <= view {
			t.Errorf("a has the others %+v and view %d after %d; b sees %v", others, a.Version(), view, b.names())
		}
		b.Close()
		testcheck.Sleep(50 * time.Millisecond)
		if others, n := a.Others(), a.counter(t, evictions); len(others) != 0 || n != 0 {
			t.Errorf("after Close: others %+v, %v evictions", others, n)
		}
	})
}

func TestFailover(t *testing.T) {
	for name, c := range map[string]struct {
		fault  func(*site, *gateway)
		within time.Duration
	}{
		"killed":   {(*site).kill, 1200 * time.Millisecond},
		"hung":     {func(_ *site, g *gateway) { g.hung.Store(true); g.link.hold(time.Minute) }, 2600 * time.Millisecond},
		"cut off":  {func(_ *site, g *gateway) { g.link.hold(time.Minute) }, timeout*5/3 + 50*time.Millisecond},
		"detached": {func(_ *site, g *gateway) { g.Close() }, timeout + 50*time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				a, b, failed := s.start("a"), s.start("b"), s.start("c")
				c.fault(s, failed)
				testcheck.Eventually(t, c.within, "both gateways see each other", func() bool { return a.sees("a", "b") && b.sees("a", "b") })
				wantServing(t, a, b)
				if others, n := a.Others(), a.counter(t, evictions); len(others) != 1 || n != 1 {
					t.Errorf("others %+v, %v evictions", others, n)
				}
			})
		})
	}
}

func TestSuspectSpeedsUpEviction(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b, c := s.start("a"), s.start("b"), s.start("c")
		for range 2000 {
			a.Suspect(c.opts.ID)
			testcheck.Sleep(time.Millisecond)
		}
		wantServing(t, a, b, c)
		s.kill(c)
		a.Suspect(c.opts.ID)
		testcheck.Eventually(t, 250*time.Millisecond, "a sees b", func() bool { return a.sees("a", "b") })
	})
}

func TestUnreachableGatewayOwnsNothing(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		s.blocked.Store([2]string{"closed", "closed"}, true)
		closed := s.launch("closed")
		borrowed := s.launch("a") // name and address of another gateway
		s.blocked.Store([2]string{"a", "c"}, true)
		s.blocked.Store([2]string{"b", "c"}, true)
		c := s.launch("c")
		for range 300 {
			testcheck.Sleep(10 * time.Millisecond)
			wantServing(t, a, b)
		}
		wantExcluded(t, closed, "its own advertised address closed:1: connection refused")
		wantExcluded(t, borrowed, "another process listens")
		wantExcluded(t, c, `cannot connect to it at "c:1": "connection refused"`)

		s.blocked.Delete([2]string{"b", "c"}) // b can relay for a
		testcheck.Sleep(time.Second)
		wantServing(t, a, b, c)
		s.blocked.Store([2]string{"b", "c"}, true)
		testcheck.Sleep(1200 * time.Millisecond)
		wantServing(t, a, b)
		wantExcluded(t, c, "cannot connect to it")
	})
}

func TestOneOfTwoPartitionedGatewaysServes(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		s.blocked.Store([2]string{"a", "b"}, true)
		s.blocked.Store([2]string{"b", "a"}, true)
		testcheck.Sleep(2 * time.Second)
		wantServing(t, a)
		wantExcluded(t, b, "cannot connect to it")
		s.blocked.Clear()
		testcheck.Sleep(time.Second)
		wantServing(t, a, b)
	})
}

func TestNewerProcessTakesTheName(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		first := s.start("a")
		second := s.start("a", func(o *cluster.Options) { o.Peer = "other:1" })
		first.link.hold(10 * time.Second) // a new session does not win the name back
		testcheck.Sleep(time.Minute)
		wantServing(t, second)
		wantExcluded(t, first, `another process has its name, "a", at "other:1"`)
		testcheck.Must(t, second.Leave(t.Context()))
		testcheck.Sleep(50 * time.Millisecond)
		wantServing(t, first)
	})
}

func TestRestartOfAllGateways(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		s.kill(a)
		s.kill(b)
		testcheck.Must(t, s.control.RestartCoordinationNode(node, 0)) // their sessions outlive them by the grace period
		a, b = s.launch("a"), s.launch("b")
		testcheck.Sleep(time.Second)
		wantServing(t, a, b)
	})
}

func TestIncompatibleProtocol(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a := s.start("a")
		b := s.launch("b", func(o *cluster.Options) { o.Protocols = members.Protocols{Min: 2, Max: 3} })
		testcheck.Sleep(time.Second)
		wantServing(t, a)
		wantExcluded(t, b, "peer protocols 2 to 3")
	})
}

func TestStandalone(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		lost := s.start("lost", standalone)
		lost.link.hold(time.Minute)
		successor := s.launch("successor", standalone)
		testcheck.Sleep(100 * time.Millisecond)
		wantServing(t, successor)

		a := s.start("a")
		wantServing(t, a)
		if err := successor.Ready(); !errors.Is(err, members.ErrStandalone) || successor.mandates() > 0 || len(a.Others())+len(successor.Others()) > 0 {
			t.Errorf("beside a group: ready %v, %d mandates", err, successor.mandates())
		}
		testcheck.Must(t, a.Leave(t.Context()))
		testcheck.Sleep(50 * time.Millisecond)
		wantServing(t, successor)
	})
}

func TestForeignOwnerIsIgnored(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a := s.start("a")
		foreign := ydb.NewHolder(ydb.HolderOptions{Client: s.conn.Coordination(), Node: node, Semaphore: "gateways", Timeout: timeout})
		foreign.SetData("not a registration")
		done := make(chan error)
		go func() { done <- foreign.Hold(t.Context(), func(ydb.Observation) {}) }()
		testcheck.Sleep(time.Second)
		b := s.start("b")
		wantServing(t, a, b)
		if n := a.counter(t, "sqsgate_gateways_skipped_records_total"); n != 1 {
			t.Errorf("%v skipped, want 1", n)
		}
		foreign.Release()
		testcheck.Must(t, <-done)
	})
}

func TestOptionsAreChecked(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		for i, change := range []func(*cluster.Options){
			func(o *cluster.Options) { o.Name = "" },
			func(o *cluster.Options) { o.Peer = "" },
			func(o *cluster.Options) { o.Standalone = true },
			func(o *cluster.Options) { o.Coordination = nil },
			func(o *cluster.Options) { o.SessionTimeout = time.Millisecond },
			func(o *cluster.Options) { o.Protocols = members.Protocols{Min: 2, Max: 1} },
		} {
			o := s.options("a")
			change(&o)
			if c, err := cluster.Start(o); err == nil {
				c.Close()
				t.Errorf("change %d is accepted", i)
			}
		}
	})
}

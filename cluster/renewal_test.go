package cluster_test

import (
	"strings"
	"testing"
	"time"

	"sqsgate/cluster"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// silenceLimit is the default of SilenceLimit, and a margin for the reads that notice it.
const silenceLimit = 12 * time.Second

// sessionOf returns the ID of the latest session of a gateway.
func (s *site) sessionOf(name string) (id uint64) {
	s.t.Helper()
	sessions, err := s.control.CoordinationSessions(node)
	testcheck.Must(s.t, err)
	for _, session := range sessions {
		if session.GetDescription() == name {
			id = session.GetSessionId()
		}
	}
	return id
}

// strand kills gateways at the same moment, and makes their sessions stay.
func (s *site) strand(gateways ...*gateway) {
	s.t.Helper()
	for _, g := range gateways {
		s.kill(g)
	}
	testcheck.Sleep(50 * time.Millisecond)
	for _, g := range gateways {
		testcheck.Must(s.t, s.control.StrandCoordinationSession(node, s.sessionOf(g.opts.Name)))
	}
}

// loseSession makes a gateway rejoin.
func (s *site) loseSession(g *gateway) {
	s.t.Helper()
	testcheck.Must(s.t, s.control.ExpireCoordinationSession(node, s.sessionOf(g.opts.Name)))
	testcheck.Sleep(time.Second)
}

func TestStrandedSessionLocksNobodyOut(t *testing.T) {
	withPeers := func(*cluster.Options) {}
	for name, c := range map[string]struct {
		dead, successor func(*cluster.Options)
		successorName   string
	}{
		"standalone":                 {standalone, standalone, "b"},
		"same name":                  {withPeers, withPeers, "a"},
		"standalone follows a group": {withPeers, standalone, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				s.strand(s.start("a", c.dead))
				successor := s.launch(c.successorName, c.successor)
				testcheck.Sleep(time.Second)
				s.loseSession(successor)
				if successor.Ready() == nil {
					t.Fatal("the stranded session does not outrank its successor")
				}
				testcheck.Sleep(silenceLimit)
				wantServing(t, successor)

				s.loseSession(successor)
				wantServing(t, successor) // without another wait
			})
		})
	}
}

// Neither of two stranded registrations has a failed probe of the other, so probes alone cannot evict them.
func TestTwoStrandedSessionsDoNotVouchForEachOther(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b, c := s.start("a"), s.start("b"), s.start("c")
		s.strand(b, c)
		testcheck.Sleep(5 * time.Second)
		if !a.sees("a", "b", "c") {
			t.Fatalf("a sees %v before the limit", a.names())
		}
		testcheck.Sleep(silenceLimit)
		wantServing(t, a)

		d := s.start("d") // it takes over the verdicts
		wantServing(t, a, d)

		s.strand(a, d)
		e := s.launch("e")
		testcheck.Sleep(silenceLimit)
		wantServing(t, e)
		testcheck.Sleep(time.Minute)
		wantServing(t, e)
	})
}

// Renewals keep a replaced process from taking its successor for dead, and are no change of the view.
func TestLiveRivalsKeepTheirRanks(t *testing.T) {
	testsize.Slow(t)
	for _, successorTimeout := range []time.Duration{timeout, time.Minute} {
		onSite(t, func(t *testing.T, s *site) {
			replaced := s.start("a", standalone)
			successor := s.start("b", standalone, func(o *cluster.Options) { o.SessionTimeout = successorTimeout })
			changed := []<-chan struct{}{replaced.Changed(), successor.Changed()}
			testcheck.Sleep(10 * time.Minute)
			for _, c := range changed {
				select {
				case <-c:
					t.Error("the view has changed")
				default:
				}
			}
			wantServing(t, successor)
			wantExcluded(t, replaced, "has taken over")

			s.strand(successor)
			testcheck.Sleep(silenceLimit)
			wantServing(t, replaced)
		})
	}
}

func TestHealthyGatewaysDoNotRenew(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		before := a.link.acquires.Load() + b.link.acquires.Load()
		testcheck.Sleep(10 * time.Minute)
		if after := a.link.acquires.Load() + b.link.acquires.Load(); after != before || before == 0 {
			t.Errorf("%d writes after the start, and %d ten minutes later", before, after)
		}
	})
}

func TestGatewayThatCannotCallItsPeersIsCutOff(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b, c := s.start("a"), s.start("b"), s.start("c")
		s.blocked.Store([2]string{"a", "c"}, true)
		testcheck.Sleep(2 * time.Second)
		testcheck.Must(t, a.CutOff()) // b relays

		s.blocked.Store([2]string{"a", "b"}, true)
		testcheck.Sleep(5 * time.Second) // a probe, and then a renewal
		if err := a.CutOff(); err == nil || !strings.Contains(err.Error(), `cannot connect to gateway "b"`) {
			t.Errorf("a reaches no peer, and reports %v", err)
		}
		testcheck.Must(t, b.CutOff())
		testcheck.Must(t, c.CutOff())
		testcheck.Sleep(time.Minute)
		wantServing(t, a, b, c) // it still serves its queues to the others

		s.blocked.Clear()
		testcheck.Sleep(time.Second)
		testcheck.Must(t, a.CutOff())
	})
}

// Between the first failed probe of a gateway and its eviction, the relay of a healthy gateway may have failed too.
func TestFailureOfOneGatewayCutsOffNoOther(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		healthy := []*gateway{s.start("a"), s.start("b"), s.start("c"), s.start("d")}
		s.start("e").hung.Store(true)
		for range 500 {
			testcheck.Sleep(10 * time.Millisecond)
			for _, g := range healthy {
				testcheck.Must(t, g.CutOff())
			}
		}
		wantServing(t, healthy...)
	})
}

// Two dead gateways report nothing about each other, so they stay members until their sessions expire.
func TestDeadGatewaysCutOffNoSurvivor(t *testing.T) {
	for _, names := range [][]string{{"a"}, {"a", "b", "c"}} {
		onSite(t, func(t *testing.T, s *site) {
			var survivors []*gateway
			for _, name := range names {
				survivors = append(survivors, s.start(name))
			}
			for _, victim := range []*gateway{s.start("d"), s.start("e")} {
				s.kill(victim)
			}
			testcheck.Must(t, s.control.RestartCoordinationNode(node, 0)) // The grace period prolongs their sessions.

			for range 200 {
				testcheck.Sleep(100 * time.Millisecond)
				for _, g := range survivors {
					testcheck.Must(t, g.CutOff())
				}
			}
			wantServing(t, survivors...)
		})
	}
}

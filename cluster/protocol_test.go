package cluster_test

import (
	"strings"
	"testing"
	"time"

	"sqsgate/cluster"
	"sqsgate/internal/testcheck"
	"sqsgate/members"
)

func newer(o *cluster.Options) {
	o.Protocols, o.RaiseProtocol = members.Protocols{Min: 1, Max: 2}, true
}

func (s *site) wantLatest(want bool, gateways ...*gateway) {
	s.t.Helper()
	for _, g := range gateways {
		if got := g.OnLatestProtocol(); got != want {
			s.t.Fatalf("%s: OnLatestProtocol() = %v", g.opts.Name, got)
		}
	}
}

func TestProtocolRisesAfterTheLastOlderGateway(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		old := s.start("old")
		a, b := s.start("a", newer), s.start("b", newer)
		testcheck.Sleep(time.Minute)
		s.wantLatest(false, a, b)

		testcheck.Must(t, old.Leave(t.Context()))
		testcheck.Sleep(time.Minute)
		s.wantLatest(false, a, b) // it may still be handing over
		old.Close()
		testcheck.Sleep(5 * time.Second)
		s.wantLatest(false, a, b) // a gateway that has lost its session would still be let in
		testcheck.Sleep(5 * time.Second)
		s.wantLatest(true, a, b)

		late := s.launch("late")
		testcheck.Sleep(time.Minute)
		if err := late.Ready(); err == nil || !strings.Contains(err.Error(), "supports peer protocols 1 to 1") {
			t.Errorf("an older gateway after the raise: %v", err)
		}
		s.wantLatest(true, a, b)
	})
}

func TestProtocolRisesToTheHighestOfAllGateways(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		newest := func(o *cluster.Options) {
			newer(o)
			o.Protocols.Max = 3
		}
		wantRequired := func(want uint32, g *gateway) {
			t.Helper()
			testcheck.Sleep(10 * time.Second)
			if got, ok := g.RequiredProtocol(); !ok || got != want {
				t.Fatalf("%s: RequiredProtocol() = %d, %v, want %d", g.opts.Name, got, ok, want)
			}
		}
		old := s.start("old")
		middle := s.start("middle", newer)
		a := s.start("a", newest)
		wantRequired(1, a)

		testcheck.Must(t, old.Leave(t.Context()))
		old.Close()
		wantRequired(2, a)
		wantRequired(2, middle)
		wantServing(t, a, middle)

		testcheck.Must(t, middle.Leave(t.Context()))
		middle.Close()
		wantRequired(3, a)
	})
}

func TestStandaloneProtocol(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		first := s.start("first", standalone, newer)
		s.wantLatest(true, first) // a new deployment does not wait
		old := s.start("old", standalone)
		s.wantLatest(false, first) // it has been replaced
		first.Close()

		second := s.start("second", standalone, newer)
		testcheck.Sleep(time.Minute)
		s.wantLatest(false, second) // the older gateway would take over again if this one stopped
		testcheck.Must(t, old.Leave(t.Context()))
		old.Close()
		testcheck.Sleep(10 * time.Second)
		s.wantLatest(true, second)
	})
}

func TestOutageDoesNotRaiseTheProtocol(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		old, a := s.start("old"), s.start("a", newer)
		a.link.hold(time.Minute)
		old.link.hold(time.Minute + 3*time.Second)
		for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); testcheck.Sleep(100 * time.Millisecond) {
			s.wantLatest(false, a)
		}
		wantServing(t, a, old)
	})
}

func TestRejoinBehindAnOlderGateway(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a := s.start("a", newer)
		s.wantLatest(true, a)
		a.link.hold(time.Minute)
		testcheck.Sleep(10 * time.Second)
		s.wantLatest(false, a)
		old := s.start("old")
		testcheck.Sleep(2 * time.Minute)
		wantServing(t, a, old)
		s.wantLatest(false, a)
	})
}

package cluster_test

import (
	"testing"
	"time"

	"sqsgate/cluster"
)

const gatewaysLog = "/local/state/gateways"

func TestJoinsAnEmptiedLog(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.start("a").Close()
		if err := s.control.Expire(gatewaysLog); err != nil {
			t.Fatal(err)
		}
		if beating, err := cluster.Beating(t.Context(), s.conn.Topics(), "/local", "state"); len(beating) != 0 || err != nil {
			t.Errorf("beating: %v, %v, want none", beating, err)
		}
		wantMembers(t, []string{"b"}, s.start("b"))
	})
}

func TestJoinsAfterAnInitWithoutResponse(t *testing.T) {
	for _, method := range []string{"StreamRead", "StreamWrite"} {
		t.Run(method, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				s.control.Stall(method, gatewaysLog, 1)
				wantMembers(t, []string{"a"}, s.start("a"))
			})
		})
	}
}

func TestSilentSessionsAreReplaced(t *testing.T) {
	for _, method := range []string{"StreamRead", "StreamWrite"} {
		t.Run(method, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				a := s.start("a")
				if n := s.control.Silence(method, gatewaysLog); n != 1 {
					t.Fatalf("%d sessions were open", n)
				}
				<-time.After(14 * time.Second)
				b := s.start("b")
				<-time.After(time.Second)
				wantMembers(t, []string{"a", "b"}, a, b)
			})
		})
	}
}

package cluster_test

import (
	"strings"
	"testing"
	"time"

	"sqsgate/cluster"
	"sqsgate/cluster/members"
	"sqsgate/internal/testing/testcheck"
)

// launchNewer starts a gateway that supports only protocol 2, and that never joins.
func (s *site) launchNewer(name string) *gateway {
	return s.launch(name, func(o *cluster.Options) {
		o.Protocols = members.Protocols{Min: 2, Max: 2}
		o.After = make(chan struct{})
	})
}

func TestCheckNamesAnOutdatedGatewayAndLeavesItServing(t *testing.T) {
	for _, newName := range []string{"new", "old"} {
		onSite(t, func(t *testing.T, s *site) {
			old := s.start("old")
			current := s.start("current", func(o *cluster.Options) { o.Protocols.Max = 2 })

			err := s.launchNewer(newName).CheckProtocols(t.Context())
			if err == nil || !strings.Contains(err.Error(), `registered: "old"; stop`) || !strings.Contains(err.Error(), node) {
				t.Errorf("got %v, want only the old gateway and the coordination node", err)
			}
			wantServing(t, current, old)
		})
	}
}

func TestCheckPassesAtOnceWithoutOutdatedGateways(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		check := func(name string) {
			began := time.Now()
			testcheck.Must(t, s.launchNewer(name).CheckProtocols(t.Context()))
			if took := time.Since(began); took > time.Second {
				t.Errorf("the check of %s took %v", name, took)
			}
		}

		check("first")
		s.start("current", func(o *cluster.Options) { o.Protocols.Max = 2 })
		check("second")
	})
}

func TestCheckOutlastsTheSessionOfACrashedGateway(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.kill(s.start("old"))
		testcheck.Must(t, s.launchNewer("new").CheckProtocols(t.Context()))
	})
}

// A server that has restarted keeps every session for its timeout and a grace period.
func TestCheckOutlastsASessionThatEndsLate(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		old := s.start("old")
		time.AfterFunc(timeout+11*time.Second, func() { s.kill(old) })
		testcheck.Must(t, s.launchNewer("new").CheckProtocols(t.Context()))
	})
}

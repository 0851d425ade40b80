package cluster_test

import (
	"testing"

	"sqsgate/cluster"
)

// A program that was written before Options.Coordination existed still joins.
func TestJoinWithoutCoordinationClient(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		g := s.start("a", func(o *cluster.Options) { o.Coordination = nil })
		if all, _ := g.Members(); len(all) != 1 || all[0].Name != "a" {
			t.Errorf("the members are %v", all)
		}
	})
}

package cluster_test

import (
	"reflect"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/cluster"
)

// A program that was written before Options.Coordination existed still joins.
func TestJoinWithoutCoordinationClient(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		g := s.start("a", func(o *cluster.Options) {
			// Such a program has a generated client, which the connection's own client embeds.
			o.Topics, _ = reflect.ValueOf(o.Topics).Field(0).Interface().(Ydb_Topic_V1.TopicServiceClient)
			o.Coordination = nil
		})
		if all, _ := g.Members(); len(all) != 1 || all[0].Name != "a" {
			t.Errorf("the members are %v", all)
		}
	})
}

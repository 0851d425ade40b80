package catalog_test

import (
	"testing"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
)

// An earlier release may have delivered a part of a subscription's backlog, so its lanes must not change.
func TestOnlyNewSubscriptionsUseBlocks(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, snsentry.Topic("t"), nil)
		before, err := c.SubscribeAsEarlierRelease(s.ctx(), catalog.CreateRequest{Name: snsentry.Subscription("t", "before")}, snsentry.Cursor)
		testcheck.Must(t, err)
		after := s.createWith(c, snsentry.Subscription("t", "after"), nil)
		s.createWith(c, before.Name, nil) // Subscribe is idempotent.

		restarted, _ := s.gateway(nil)
		if s.wantStage(restarted, before, snsentry.Cursor).Blocks {
			t.Error("the earlier subscription uses blocks")
		}
		if !s.wantStage(restarted, after, snsentry.Cursor).Blocks {
			t.Error("the later subscription uses no blocks")
		}
	})
}

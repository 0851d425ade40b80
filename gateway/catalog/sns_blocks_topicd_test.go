package catalog_test

import (
	"sync/atomic"
	"testing"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/format"
	snsentry "sqsgate/internal/sns/entry"
)

// An earlier release may have delivered a part of a subscription's backlog, so a raised level must not change its lanes.
func TestOnlyNewSubscriptionsUseBlocks(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		var level atomic.Uint32
		level.Store(uint32(format.Cursors))
		c, _ := s.gateway(func(o *catalog.Options) {
			o.Level = func() format.Level { return format.Level(level.Load()) }
		})
		s.createWith(c, snsentry.Topic("t"), nil)
		before := s.createWith(c, snsentry.Subscription("t", "before"), nil)
		level.Store(uint32(format.Ranges))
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

package topics_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

func TestOldSubscriptionIDDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewVirtualFleet(t, "a", "b")
		a, behind := f.All[0], f.All[1]
		a.Create("q", nil)
		topic := a.FanOut("t", nil)
		old := a.SubscribeRaw(topic, "q")
		testcheck.Elapse(time.Second)
		behind.Topics.Lag.Store(int64(700 * time.Millisecond))
		testcheck.Must(t, a.FanOuts().Unsubscribe(t.Context(), "t", old.ID))
		a.SubscribeRaw(topic, "q")
		if err := behind.FanOuts().Unsubscribe(t.Context(), "t", old.ID); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("Unsubscribe with the old ID: %v", err)
		}
		behind.Topics.Lag.Store(0)
		a.WriteBodies(topic, "delivered")
		testcheck.Elapse(5 * time.Second)
		a.WantBodies("q", "delivered")
	})
}

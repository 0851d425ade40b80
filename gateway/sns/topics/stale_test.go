package topics_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestOldSubscriptionIDDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		a, behind := f.All[0], f.All[1]
		a.CreateQueue("q", nil)
		topic := a.CreateSNSTopic("t", nil)
		old := a.SubscribeRaw(topic, "q")
		testcheck.Elapse(time.Second)
		behind.YDBLink.Lag.Store(int64(700 * time.Millisecond))
		testcheck.Must(t, a.SNS().Unsubscribe(t.Context(), "t", old.ID))
		a.SubscribeRaw(topic, "q")
		if err := behind.SNS().Unsubscribe(t.Context(), "t", old.ID); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("Unsubscribe with the old ID: %v", err)
		}
		behind.YDBLink.Lag.Store(0)
		a.Publish(topic, "delivered")
		testcheck.Elapse(5 * time.Second)
		a.WantDrained("q", "delivered")
	})
}

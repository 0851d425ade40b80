package gateway_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testcheck"
)

func TestOldSubscriptionIDDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		a, behind := f.all[0], f.all[1]
		a.create("q", nil)
		topic := a.fanOut("t", nil)
		old := a.subscribeRaw(topic, "q")
		testcheck.Elapse(time.Second)
		behind.topics.lag.Store(int64(700 * time.Millisecond))
		testcheck.Must(t, a.fanOuts().Unsubscribe(t.Context(), "t", old.ID))
		a.subscribeRaw(topic, "q")
		if err := behind.fanOuts().Unsubscribe(t.Context(), "t", old.ID); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("Unsubscribe with the old ID: %v", err)
		}
		behind.topics.lag.Store(0)
		a.writeBodies(topic, "delivered")
		testcheck.Elapse(5 * time.Second)
		a.wantBodies("q", "delivered")
	})
}

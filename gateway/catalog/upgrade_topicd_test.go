package catalog_test

import (
	"context"
	"testing"
	"time"

	"sqsgate/gateway/catalog"
)

func upgradeRecorded(c *catalog.Catalog) bool {
	select {
	case <-c.UpgradeRecorded():
		return true
	default:
		return false
	}
}

func TestUpgradeIsRecordedForGood(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		allowed := make(chan struct{})
		a, stop := s.gateway(func(o *catalog.Options) {
			o.RecordSettings, o.SnapshotAfter = true, 5
			o.AwaitUpgrade = func(ctx context.Context) bool {
				select {
				case <-allowed:
				case <-ctx.Done():
				}
				return ctx.Err() == nil
			}
		})
		b, stopB := s.gateway(nil)
		q := s.createWith(a, "q", nil)
		if elapse(time.Minute); upgradeRecorded(a) {
			t.Fatal("the upgrade was recorded before the membership allowed it")
		}
		close(allowed)
		if elapse(time.Second); !upgradeRecorded(a) || !upgradeRecorded(b) {
			t.Fatal("the upgrade has not reached both gateways")
		}
		for range 50 {
			s.set(a, "q", "VisibilityTimeout", "5")
		}
		elapse(time.Second) // for the snapshot
		stop()
		stopB()

		from := catalog.Deployment{Consumer: consumer}
		c, _ := s.gateway(func(o *catalog.Options) { o.Consumer, o.ChangeFrom = "other", &from })
		if now, ok := c.Look("q@" + consumer); !upgradeRecorded(c) || !ok || now.Incarnation != q.Incarnation {
			t.Errorf("after a snapshot and a change of settings: upgraded %v, queue %+v", upgradeRecorded(c), now)
		}
	})
}

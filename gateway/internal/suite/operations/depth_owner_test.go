package operations_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// readsDuring returns how many messages the topic server gets on read streams while count runs.
func readsDuring(control *topicd.Control, count func()) int64 {
	synctest.Wait()
	var reads atomic.Int64
	defer control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && p.Method == "StreamRead" {
			reads.Add(1)
		}
		return topicd.Fault{}
	})()
	count()
	return reads.Load()
}

// Reads use the database's quota, so another gateway reads messages only if the owner cannot count them.
func TestDepthIsCountedByTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		holdOneOfSeven(t, f.All[0].Stack, "orders")
		owner, others := f.Owner("orders")
		count := func() {
			wantAdminDepth(t, others[0].Stack, admin.QueueDepth{Waiting: 5, InFlight: 1, OldestAgeSeconds: 7})
			q, _ := others[0].Catalog.Cached("orders")
			if d, err := others[0].Server.Console().Depth(t.Context(), &q); err != nil || d.Visible != 5 || d.Written != 7 {
				t.Errorf("the console counts %+v, %v; want 5 visible of 7 written", d, err)
			}
		}
		if reads := readsDuring(f.Control, count); reads != 0 {
			t.Errorf("%d read requests, want none", reads)
		}
		owner.ClosePeerPort()
		if readsDuring(f.Control, count) == 0 {
			t.Error("no read requests, although the owner does not respond")
		}
	})
}

func TestSubscriptionLagIsCountedByTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		s := f.All[0]
		s.CreateQueue("orders", nil)
		topic := s.CreateSNSTopic("events", nil)
		s.SubscribeRaw(topic, "orders")
		synctest.Wait()
		defer f.Control.HoldAcks("/local/orders")()
		s.Publish(topic, "one", "two")
		for _, m := range f.All {
			reads := readsDuring(f.Control, func() {
				overview, err := m.SNS().Overview(t.Context(), "events")
				testcheck.Must(t, err)
				if status := overview.List[0]; status.Lag == nil || status.Lag.Messages != 2 {
					t.Errorf("gateway %s shows %+v with lag %+v, want 2 messages", m.Name, status, status.Lag)
				}
			})
			if reads != 0 {
				t.Errorf("gateway %s: %d read requests, want none", m.Name, reads)
			}
		}
	})
}

package gateway_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testcheck"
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

func newControlledFleet(t *testing.T, names ...string) *fleet {
	t.Helper()
	return (&fleet{t: t, net: newNetwork(), before: func() {}}).open(names)
}

// Reads use the database's quota, so another gateway reads messages only if the owner cannot count them.
func TestDepthIsCountedByTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newControlledFleet(t, "a", "b")
		holdOneOfSeven(t, f.all[0].stack, "orders")
		owner, others := f.home("orders")
		count := func() {
			wantAdminDepth(t, others[0].stack, admin.QueueDepth{Waiting: 5, InFlight: 1, OldestAgeSeconds: 7})
			q, _ := others[0].catalog.Look("orders")
			if d, err := others[0].server.Console().Depth(t.Context(), &q); err != nil || d.Visible != 5 || d.Written != 7 {
				t.Errorf("the console counts %+v, %v; want 5 visible of 7 written", d, err)
			}
		}
		if reads := readsDuring(f.control, count); reads != 0 {
			t.Errorf("%d read requests, want none", reads)
		}
		owner.outdated.Store(true)
		if readsDuring(f.control, count) == 0 {
			t.Error("no read requests, although the owner is of an earlier version")
		}
	})
}

func TestSubscriptionLagIsCountedByTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newControlledFleet(t, "a", "b")
		s := f.all[0]
		s.create("orders", nil)
		topic := s.fanOut("events", nil)
		s.subscribeRaw(topic, "orders")
		synctest.Wait()
		defer f.control.HoldAcks("/local/orders")()
		s.writeBodies(topic, "one", "two")
		for _, m := range f.all {
			reads := readsDuring(f.control, func() {
				overview, err := m.fanOuts().Overview(t.Context(), "events")
				testcheck.Must(t, err)
				if status := overview.List[0]; status.Lag == nil || status.Lag.Messages != 2 {
					t.Errorf("gateway %s shows %+v with lag %+v, want 2 messages", m.name, status, status.Lag)
				}
			})
			if reads != 0 {
				t.Errorf("gateway %s: %d read requests, want none", m.name, reads)
			}
		}
	})
}

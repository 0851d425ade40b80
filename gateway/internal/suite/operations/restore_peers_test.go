package operations_test

import (
	"net/http"
	"testing"
	"time"

	"sqsgate/gateway/broker/forward"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestGatewayThatMissedARestoreCannotForward(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		r.restore(r.backUp(), time.Second)
		f := teststack.NewFleet(t, teststack.FleetOptions{Server: r.server}, "a", "b")
		f.All[0].CreateQueue("q", nil)
		owner, others := f.Owner("q")
		stale := others[0]
		stale.Call("SendMessage", teststack.SendParams("q"))

		// The catalog's entries share one history, so this changes what the gateway knows.
		known := &stale.CatalogEntry("q").Restores[0].ID
		for _, id := range []uint64{*known - 1, 0} {
			*known = id
			stale.WantError("ReceiveMessage", object{"QueueUrl": "q"}, http.StatusServiceUnavailable, "")
		}
		owner.WantFirstReceive("q")

		// A gateway of release 0.18 names no restore, and must keep working during an upgrade.
		request, err := (&forward.Operation{Depth: true, Queue: "q", Incarnation: owner.CatalogEntry("q").Incarnation}).MarshalMsg(nil)
		testcheck.Must(t, err)
		response, err := owner.Server.PeerHandler(t.Context(), stale.Name, request)
		testcheck.Must(t, err)

		var got forward.Outcome
		if _, err := got.UnmarshalMsg(response); err != nil || got.Err != nil || got.InFlight != 1 {
			t.Errorf("the count for release 0.18 is %+v (%v), want one message in flight", got, err)
		}
	})
}

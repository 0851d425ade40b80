package access_test

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/teststack"
)

func TestLaggingGatewayAppliesTheDenyOfAnUnseenQueue(t *testing.T) {
	t.Parallel()
	policy := object{"Policy": teststack.Policy(teststack.Statement("Deny", shopUser, "*"))}
	for _, name := range []string{"shop", "shop@billing"} {
		for action, params := range map[string]object{
			"GetQueueUrl": {"QueueName": name},
			"CreateQueue": {"QueueName": name},
			"PurgeQueue":  {"QueueUrl": name},
		} {
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{Gateway: teststack.WithPolicies(t, "deny").Gateway}, "a", "b")
				lagging := f.All[1]
				thaw := lagging.FreezeCatalog(func() {})
				f.All[0].WantAs("ADMIN", "CreateQueue", queueWith("shop", policy), "200")
				time.AfterFunc(time.Second, thaw)
				lagging.WantAs("SHOP", action, params, "403 explicit deny")
			})
		}
	}
}

func TestUnknownQueueCostsNoRoundTripForPolicies(t *testing.T) {
	t.Parallel()
	const latency = 150 * time.Millisecond
	for _, c := range []struct {
		action string
		params object
		want   string
	}{
		{"GetQueueUrl", object{"QueueName": "new"}, "400"},
		{"SendMessage", teststack.SendParams("new"), "400"},
		{"CreateQueue", object{"QueueName": "new"}, "200"},
	} {
		took := map[string]time.Duration{}
		for _, mode := range []string{"off", "deny"} {
			synctest.Test(t, func(t *testing.T) {
				s := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency, Gateway: teststack.WithPolicies(t, mode).Gateway}, "a").All[0]
				s.WantAs("ADMIN", "CreateQueue", object{"QueueName": "first"}, "200")
				start := time.Now()
				s.WantAs("ADMIN", c.action, c.params, c.want)
				took[mode] = time.Since(start)
			})
		}
		if took["deny"] > took["off"]+latency/2 {
			t.Errorf("%s takes %v, want the same time in both modes", c.action, took)
		}
	}
}

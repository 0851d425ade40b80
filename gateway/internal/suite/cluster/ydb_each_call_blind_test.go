package cluster_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/auth/sigv4"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// In these tables, a call fails while the gateway already lacks a second source of the same fact.

// No listing can contradict a description that reports the topic as missing.
func TestNoFailedCallGrantsARightInAPrivateDirectory(t *testing.T) {
	t.Parallel()
	const queue = "orders@billing"
	key := sigv4.Key{AccessKeyID: "TEAM", Queues: []string{queue}}

	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		teststack.Run(t, teststack.WithKeys(t, "off", key), func(t *testing.T, s *teststack.Stack) {
			s.CreateYDBTopic("/local/orders", 1, "shop")
			s.StoreQueue(queue)
			s.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				if p.Method == "ListDirectory" && p.Direction == topicd.FromClient {
					f.Status = Ydb.StatusIds_UNAUTHORIZED
				}
				return f
			})

			got := sendDuring(s, fault, s.Sign("sqs", "TEAM", s.Request("SendMessage", teststack.SendParams(queue))))
			unavailable := fault.Hit() && got.Status == http.StatusServiceUnavailable
			if got.Status != http.StatusForbidden && !unavailable {
				t.Errorf("the response is %d %s", got.Status, got.Body)
			}
		})
	})
}

// The owner saves its last checkpoint without knowing the subscription that another gateway has created.
func TestNoFailedCallMovesACheckpointPastAnUnknownSubscription(t *testing.T) {
	t.Parallel()
	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)}, "a", "b")
			f.All[0].CreateQueue("early", nil)
			f.All[0].CreateQueue("late", nil)
			topic := f.All[0].CreateSNSTopic("t", nil)
			f.All[0].SubscribeRaw(topic, "early")
			testcheck.Elapse(time.Second)

			owner, other := f.SubscriptionOwner("t", "early")
			owner.CutCatalog()
			other.SubscribeRaw(topic, "late")
			other.Publish(topic, "m")
			testcheck.Elapse(time.Second)
			f.WantStored("early", "m")

			fault.During(t, f.Control, func() {
				_ = owner.Consumer.Close(t.Context()) // The next owner must deliver after a failure too.
			})
			f.Kill(owner)
			testcheck.Elapse(10 * time.Second)
			other.WantDrained("late", "m")
		})
	})
}

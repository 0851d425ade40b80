package gateway_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/sigv4"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/topicd"
)

// In these tables, a call fails while the gateway already lacks a second source of the same fact.

// No listing can contradict a description that reports the topic as missing.
func TestNoFailedCallGrantsARightInAPrivateDirectory(t *testing.T) {
	t.Parallel()
	const queue = "orders@billing"
	key := sigv4.Key{AccessKeyID: "TEAM", Queues: []string{queue}}

	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		inBubble(t, withKeys(t, "off", key), func(t *testing.T, s *stack) {
			s.makeTopic(ordersTopic, 1, "shop")
			s.store(queue)
			s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				if p.Method == "ListDirectory" && p.Direction == topicd.FromClient {
					f.Status = Ydb.StatusIds_UNAUTHORIZED
				}
				return f
			})

			got := s.sendDuring(fault, s.signedFor("sqs", "TEAM", s.request("SendMessage", sendTo(queue))))
			unavailable := fault.Hit() && got.status == http.StatusServiceUnavailable
			if got.status != http.StatusForbidden && !unavailable {
				t.Errorf("the response is %d %s", got.status, got.body)
			}
		})
	})
}

// The owner saves its last checkpoint without knowing the subscription that another gateway has created.
func TestNoFailedCallMovesACheckpointPastAnUnknownSubscription(t *testing.T) {
	t.Parallel()
	testserver.FailEachCall(t, func(t *testing.T, fault *testserver.CallFault) {
		synctest.Test(t, func(t *testing.T) {
			f := controlledFleet(t)
			f.all[0].create("early", nil)
			f.all[0].create("late", nil)
			topic := f.all[0].fanOut("t", nil)
			f.all[0].subscribeRaw(topic, "early")
			testcheck.Elapse(time.Second)

			owner, other := f.topicOwner("t", "early")
			owner.blindToTheCatalog()
			other.subscribeRaw(topic, "late")
			other.writeBodies(topic, "m")
			testcheck.Elapse(time.Second)
			f.wantStored("early", "m")

			fault.During(t, f.control, func() {
				_ = owner.consumer.Close(t.Context()) // The next owner must deliver after a failure too.
			})
			f.lose(owner)
			testcheck.Elapse(10 * time.Second)
			other.wantBodies("late", "m")
		})
	})
}

package access_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// withOrderKeys runs a test in each policy mode, with keys for one consumer of orders, for all, and for the path.
func withOrderKeys(t *testing.T, test func(t *testing.T, s *teststack.Stack)) {
	t.Helper()
	for _, mode := range []string{"off", "audit", "enforce"} {
		t.Run(mode, func(t *testing.T) {
			p := teststack.WithKeys(t, mode,
				sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@billing"}, Topics: []string{"feed"}},
				sigv4.Key{AccessKeyID: "CONSUMERS", Queues: []string{"orders@"}, Topics: []string{"other"}},
				sigv4.Key{AccessKeyID: "PATH", Queues: []string{"orders"}})
			teststack.InBubble(t, p, test)
		})
	}
}

func addOrdersConsumer(s *teststack.Stack, name string) {
	s.T.Helper()
	s.Alter(&Ydb_Topic.AlterTopicRequest{Path: teststack.OrdersTopic, AddConsumers: []*Ydb_Topic.Consumer{{Name: name}}})
}

func TestSendNeedsRightsOnForeignConsumers(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(t *testing.T, s *teststack.Stack) {
		send := teststack.SendTo("orders@billing")
		s.WantAs("BILLING", "SendMessage", send, "400 QueueDoesNotExist")

		s.MakeTopic(teststack.OrdersTopic, 1, "shop", "billing")
		s.WantAs("BILLING", "SendMessage", send, teststack.LacksPathRight) // before the queue is adopted
		s.WantAs("CONSUMERS", "SendMessage", send, "200")
		s.WantAs("PATH", "SendMessage", send, "200")
		batch := object{"QueueUrl": "orders@billing", "Entries": []object{{"Id": "a", "MessageBody": "m"}}}
		s.WantAs("BILLING", "SendMessageBatch", batch, teststack.LacksPathRight)
		if s.Catalog.Has("orders@shop") {
			t.Error("the check has adopted the other application's consumer")
		}

		s.Alter(&Ydb_Topic.AlterTopicRequest{Path: teststack.OrdersTopic, DropConsumers: []string{"shop"}})
		testcheck.Elapse(10 * time.Second)
		s.WantAs("BILLING", "SendMessage", send, "200")

		addOrdersConsumer(s, "ydb-sqs-consumer")
		testcheck.Elapse(10 * time.Second)
		s.WantAs("CONSUMERS", "SendMessage", send, teststack.LacksPathRight)
	})
}

func TestOnlyQueuesCountOnTheGatewaysTopic(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *teststack.Stack) {
		s.Store("orders@billing")
		addOrdersConsumer(s, "shop")
		s.WantAs("BILLING", "SendMessage", teststack.SendTo("orders@billing"), "200")

		s.WantAs("ADMIN", "GetQueueUrl", object{"QueueName": "orders@shop"}, "200")
		s.WantAs("BILLING", "SendMessage", teststack.SendTo("orders@billing"), teststack.LacksPathRight)
	})
}

func TestConsumerOfAnSNSTopicCountsAsThatTopic(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *teststack.Stack) {
		publish := []string{"TopicArn", teststack.TopicPrefix + "feed", "Message", "m"}
		s.MakeTopic(teststack.OrdersTopic, 1, "billing")
		s.FanOut("feed", teststack.Settings{"YdbTopic": "orders"})
		s.WantOutcome(s.SNSAs("BILLING", "Publish", publish...), "200")
		s.WantAs("BILLING", "SendMessage", teststack.SendTo("orders@billing"), "200")
		s.WantAs("CONSUMERS", "SendMessage", teststack.SendTo("orders@billing"), teststack.LacksPathRight)

		s.WantOutcome(s.SNSAs("BILLING", "DeleteTopic", "TopicArn", teststack.TopicPrefix+"feed"), "200")
		s.WantAs("BILLING", "SendMessage", teststack.SendTo("orders@billing"), "200")

		s.FanOut("feed", teststack.Settings{"YdbTopic": "orders"})
		addOrdersConsumer(s, "shop")
		testcheck.Elapse(10 * time.Second)
		s.WantOutcome(s.SNSAs("BILLING", "Publish", publish...), "403")
	})
}

func TestAllowOnOneConsumerDoesNotCoverForeignOnes(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		allow := teststack.StatementOf("Allow", teststack.Guest, "sqs:SendMessage")
		s.MakeTopic(teststack.OrdersTopic, 1, "shop")
		s.Store("orders@billing", allow)
		s.WantAs("GUEST", "SendMessage", teststack.SendTo("orders@billing"), "403")

		s.Store("orders@shop", allow)
		s.WantAs("GUEST", "SendMessage", teststack.SendTo("orders@billing"), "200")
	})
}

func TestSendsWhileDescriptionsFail(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *teststack.Stack) {
		var failing atomic.Bool
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if failing.Load() && p.Method == "DescribeTopic" && p.Path == teststack.OrdersTopic {
				return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
			}
			return topicd.Fault{}
		})
		send := teststack.SendTo("orders@billing")
		s.MakeTopic(teststack.OrdersTopic, 1, "shop", "billing")
		s.WantAs("PATH", "SendMessage", send, "200")

		failing.Store(true)
		s.WantAs("PATH", "SendMessage", send, "200")
		s.WantAs("BILLING", "SendMessage", send, "503")
		failing.Store(false)
		s.WantAs("CONSUMERS", "SendMessage", send, "200")

		failing.Store(true)
		testcheck.Elapse(10 * time.Second)
		s.WantAs("CONSUMERS", "SendMessage", send, "200")
		s.WantAs("BILLING", "SendMessage", send, teststack.LacksPathRight)
	})
}

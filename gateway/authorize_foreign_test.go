package gateway_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/sigv4"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

const (
	ordersTopic    = "/local/orders"
	lacksPathRight = "403 the missing right is sqs:SendMessage on " + queuePrefix + "orders,"
)

// withOrderKeys runs a test in each policy mode, with keys for one consumer of orders, for all, and for the path.
func withOrderKeys(t *testing.T, test func(t *testing.T, s *stack)) {
	t.Helper()
	for _, mode := range []string{"off", "audit", "enforce"} {
		t.Run(mode, func(t *testing.T) {
			p := withKeys(t, mode,
				sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@billing"}, Topics: []string{"feed"}},
				sigv4.Key{AccessKeyID: "CONSUMERS", Queues: []string{"orders@"}, Topics: []string{"other"}},
				sigv4.Key{AccessKeyID: "PATH", Queues: []string{"orders"}})
			inBubble(t, p, test)
		})
	}
}

func (s *stack) addOrdersConsumer(name string) {
	s.t.Helper()
	s.alter(&Ydb_Topic.AlterTopicRequest{Path: ordersTopic, AddConsumers: []*Ydb_Topic.Consumer{{Name: name}}})
}

func TestSendNeedsRightsOnForeignConsumers(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(t *testing.T, s *stack) {
		send := sendTo("orders@billing")
		s.wantAs("BILLING", "SendMessage", send, "400 QueueDoesNotExist")

		s.makeTopic(ordersTopic, 1, "shop", "billing")
		s.wantAs("BILLING", "SendMessage", send, lacksPathRight) // before the queue is adopted
		s.wantAs("CONSUMERS", "SendMessage", send, "200")
		s.wantAs("PATH", "SendMessage", send, "200")
		batch := object{"QueueUrl": "orders@billing", "Entries": []object{{"Id": "a", "MessageBody": "m"}}}
		s.wantAs("BILLING", "SendMessageBatch", batch, lacksPathRight)
		if s.catalog.Has("orders@shop") {
			t.Error("the check has adopted the other application's consumer")
		}

		s.alter(&Ydb_Topic.AlterTopicRequest{Path: ordersTopic, DropConsumers: []string{"shop"}})
		testcheck.Elapse(10 * time.Second)
		s.wantAs("BILLING", "SendMessage", send, "200")

		s.addOrdersConsumer("ydb-sqs-consumer")
		testcheck.Elapse(10 * time.Second)
		s.wantAs("CONSUMERS", "SendMessage", send, lacksPathRight)
	})
}

func TestOnlyQueuesCountOnTheGatewaysTopic(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *stack) {
		s.store("orders@billing")
		s.addOrdersConsumer("shop")
		s.wantAs("BILLING", "SendMessage", sendTo("orders@billing"), "200")

		s.wantAs("ADMIN", "GetQueueUrl", object{"QueueName": "orders@shop"}, "200")
		s.wantAs("BILLING", "SendMessage", sendTo("orders@billing"), lacksPathRight)
	})
}

func TestConsumerOfAnSNSTopicCountsAsThatTopic(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *stack) {
		publish := []string{"TopicArn", topicPrefix + "feed", "Message", "m"}
		s.makeTopic(ordersTopic, 1, "billing")
		s.fanOut("feed", settings{"YdbTopic": "orders"})
		s.wantOutcome(s.snsAs("BILLING", "Publish", publish...), "200")
		s.wantAs("BILLING", "SendMessage", sendTo("orders@billing"), "200")
		s.wantAs("CONSUMERS", "SendMessage", sendTo("orders@billing"), lacksPathRight)

		s.wantOutcome(s.snsAs("BILLING", "DeleteTopic", "TopicArn", topicPrefix+"feed"), "200")
		s.wantAs("BILLING", "SendMessage", sendTo("orders@billing"), "200")

		s.fanOut("feed", settings{"YdbTopic": "orders"})
		s.addOrdersConsumer("shop")
		testcheck.Elapse(10 * time.Second)
		s.wantOutcome(s.snsAs("BILLING", "Publish", publish...), "403")
	})
}

func TestAllowOnOneConsumerDoesNotCoverForeignOnes(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "enforce"), func(_ *testing.T, s *stack) {
		allow := statementOf("Allow", guest, "sqs:SendMessage")
		s.makeTopic(ordersTopic, 1, "shop")
		s.store("orders@billing", allow)
		s.wantAs("GUEST", "SendMessage", sendTo("orders@billing"), "403")

		s.store("orders@shop", allow)
		s.wantAs("GUEST", "SendMessage", sendTo("orders@billing"), "200")
	})
}

func TestSendsWhileDescriptionsFail(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *stack) {
		var failing atomic.Bool
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if failing.Load() && p.Method == "DescribeTopic" && p.Path == ordersTopic {
				return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
			}
			return topicd.Fault{}
		})
		send := sendTo("orders@billing")
		s.makeTopic(ordersTopic, 1, "shop", "billing")
		s.wantAs("PATH", "SendMessage", send, "200")

		failing.Store(true)
		s.wantAs("PATH", "SendMessage", send, "200")
		s.wantAs("BILLING", "SendMessage", send, "503")
		failing.Store(false)
		s.wantAs("CONSUMERS", "SendMessage", send, "200")

		failing.Store(true)
		testcheck.Elapse(10 * time.Second)
		s.wantAs("CONSUMERS", "SendMessage", send, "200")
		s.wantAs("BILLING", "SendMessage", send, lacksPathRight)
	})
}

package access_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const lacksPathRight = "403 the missing right is sqs:SendMessage on " + teststack.QueueARNPrefix + "orders,"

// withOrderKeys runs a test in each policy mode, with keys for one consumer of orders, for all, and for the path.
func withOrderKeys(t *testing.T, test func(t *testing.T, s *teststack.Stack)) {
	t.Helper()
	for _, mode := range []string{"off", "audit", "deny", "enforce"} {
		t.Run(mode, func(t *testing.T) {
			p := teststack.WithKeys(t, mode,
				sigv4.Key{AccessKeyID: "BILLING", Queues: []string{"orders@billing"}, Topics: []string{"feed"}},
				sigv4.Key{AccessKeyID: "CONSUMERS", Queues: []string{"orders@"}, Topics: []string{"other"}},
				sigv4.Key{AccessKeyID: "PATH", Queues: []string{"orders"}})
			p.Catalog = func(o *catalog.Options) { o.DropExistingTopics = true } // Only then can a key drop the topic.
			teststack.Run(t, p, test)
		})
	}
}

func addOrdersConsumer(s *teststack.Stack, name string) {
	s.T.Helper()
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", AddConsumers: []*Ydb_Topic.Consumer{{Name: name}}})
}

func TestSendNeedsRightsOnForeignConsumers(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(t *testing.T, s *teststack.Stack) {
		send := teststack.SendParams("orders@billing")
		s.WantAs("BILLING", "SendMessage", send, "400 QueueDoesNotExist")

		s.CreateYDBTopic("/local/orders", 1, "shop")
		s.StoreQueue("orders@billing")
		s.WantAs("BILLING", "SendMessage", send, lacksPathRight)
		s.WantAs("CONSUMERS", "SendMessage", send, "200")
		s.WantAs("PATH", "SendMessage", send, "200")
		batch := object{"QueueUrl": "orders@billing", "Entries": []object{{"Id": "a", "MessageBody": "m"}}}
		s.WantAs("BILLING", "SendMessageBatch", batch, lacksPathRight)
		if s.Catalog.Has("orders@shop") {
			t.Error("the check has adopted the other application's consumer")
		}

		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", DropConsumers: []string{"shop"}})
		testcheck.Elapse(10 * time.Second)
		s.WantAs("BILLING", "SendMessage", send, "200")

		addOrdersConsumer(s, "ydb-sqs-consumer")
		testcheck.Elapse(10 * time.Second)
		s.WantAs("CONSUMERS", "SendMessage", send, lacksPathRight)
	})
}

func TestEveryConsumerCountsOnTheGatewaysTopic(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("orders@billing")
		s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@billing"), "200")

		addOrdersConsumer(s, "shop")
		testcheck.Elapse(10 * time.Second)
		s.WantAs("CONSUMERS", "SendMessage", teststack.SendParams("orders@billing"), "200")
		s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@billing"), lacksPathRight)
	})
}

func TestConsumerOfAnSNSTopicCountsAsThatTopic(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *teststack.Stack) {
		publish := []string{"TopicArn", teststack.TopicARNPrefix + "feed", "Message", "m"}
		s.CreateYDBTopic("/local/orders", 1)
		s.StoreQueue("orders@billing")
		s.CreateSNSTopic("feed", teststack.Attributes{"YdbTopic": "orders"})
		s.WantSNS(snsAs(s, "BILLING", "Publish", publish...), "200")
		s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@billing"), "200")
		s.WantAs("CONSUMERS", "SendMessage", teststack.SendParams("orders@billing"), lacksPathRight)

		s.WantSNS(snsAs(s, "BILLING", "DeleteTopic", "TopicArn", teststack.TopicARNPrefix+"feed"), "200")
		s.WantAs("BILLING", "SendMessage", teststack.SendParams("orders@billing"), "200")

		s.CreateSNSTopic("feed", teststack.Attributes{"YdbTopic": "orders"})
		addOrdersConsumer(s, "shop")
		testcheck.Elapse(10 * time.Second)
		s.WantSNS(snsAs(s, "BILLING", "Publish", publish...), "403")
	})
}

func TestAllowOnOneConsumerDoesNotCoverForeignOnes(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		allow := teststack.Statement("Allow", teststack.GuestPrincipal, "sqs:SendMessage")
		s.CreateYDBTopic("/local/orders", 1, "shop")
		s.StoreQueue("orders@billing", allow)
		s.WantAs("GUEST", "SendMessage", teststack.SendParams("orders@billing"), "403")

		s.StoreQueue("orders@shop", allow)
		s.WantAs("GUEST", "SendMessage", teststack.SendParams("orders@billing"), "200")
	})
}

func TestSendsWhileDescriptionsFail(t *testing.T) {
	t.Parallel()
	withOrderKeys(t, func(_ *testing.T, s *teststack.Stack) {
		var failing atomic.Bool
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if failing.Load() && p.Method == "DescribeTopic" && p.Path == "/local/orders" {
				return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
			}
			return topicd.Fault{}
		})
		send := teststack.SendParams("orders@billing")
		s.CreateYDBTopic("/local/orders", 1, "shop")
		s.StoreQueue("orders@billing")
		s.WantAs("PATH", "SendMessage", send, "200")

		failing.Store(true)
		s.WantAs("PATH", "SendMessage", send, "200")
		s.WantAs("BILLING", "SendMessage", send, "503")
		failing.Store(false)
		s.WantAs("CONSUMERS", "SendMessage", send, "200")

		failing.Store(true)
		testcheck.Elapse(10 * time.Second)
		s.WantAs("CONSUMERS", "SendMessage", send, "200")
		s.WantAs("BILLING", "SendMessage", send, lacksPathRight)
	})
}

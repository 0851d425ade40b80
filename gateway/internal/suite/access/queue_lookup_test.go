package access_test

import (
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestLookupAddsAConsumerUnderTheRulesOfCreateQueue(t *testing.T) {
	t.Parallel()
	p := teststack.WithKeys(t, "off",
		sigv4.Key{AccessKeyID: "USER", Actions: []string{"GetQueueUrl", "SendMessage", "ReceiveMessage", "SetQueueAttributes", "sns:Subscribe"}},
		sigv4.Key{AccessKeyID: "MAKER", Actions: []string{"GetQueueUrl", "CreateQueue"}},
		sigv4.Key{AccessKeyID: "LIMITED", Queues: []string{"orders@x"}})
	keys := p.Gateway
	p.Gateway = func(o *gateway.Options) {
		keys(o)
		o.KeyLimits = map[string]auth.KeyLimits{"LIMITED": {Queues: 1}}
	}
	p.Catalog = teststack.AutoCreateConsumers
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		const missing = "400 QueueDoesNotExist"
		const mayNotCreate = "403 AuthorizationError User: arn:aws:iam::000000000000:user/USER is not authorized to perform: sqs:CreateQueue"
		s.CreateYDBTopic("/local/orders", 1)
		s.StoreQueue("jobs")
		topic := s.CreateSNSTopic("t", nil)
		s.WantAs("USER", "GetQueueUrl", object{"QueueName": "orders@a"}, missing)
		s.WantAs("USER", "SendMessage", teststack.SendParams("orders@a"), missing)
		s.WantAs("USER", "SetQueueAttributes", teststack.SetAttributesParams("jobs", teststack.RedriveTo("orders@a")), "400 does not exist")
		s.WantSNS(snsAs(s, "USER", "Subscribe", teststack.SubscribeParams("t", "orders@a")...), mayNotCreate)
		s.WantSNS(snsAs(s, "USER", "Subscribe", teststack.SubscribeParams("t", "jobs", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("orders@a"))...), mayNotCreate)
		s.Publish(topic, "for nobody")
		testcheck.Elapse(5 * time.Second)
		s.WantAs("MAKER", "GetQueueUrl", object{"QueueName": "orders@a"}, missing) // It may not receive.
		s.WantConsumers("/local/orders")

		s.WantAs("LIMITED", "GetQueueUrl", object{"QueueName": "orders@x1"}, "200")
		s.WantAs("LIMITED", "GetQueueUrl", object{"QueueName": "orders@x2"}, missing)
		s.WantAs("ADMIN", "GetQueueAttributes", object{"QueueUrl": "orders@read"}, "200")
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("jobs", teststack.RedriveTo("orders@dead")), "200")
		s.CreateSNSTopic("u", nil)
		s.WantSNS(snsAs(s, "ADMIN", "Subscribe", teststack.SubscribeParams("u", "orders@subscribed")...), "200")
		testcheck.Must(t, s.Server.Declarer().DeclareAll(t.Context(), nil, []declared.Topic{{Name: "v", Subscriptions: []declared.Subscription{{Queue: "orders@declared"}}}}))
		s.WantConsumers("/local/orders", "dead", "declared", "read", "subscribed", "x1")

		s.CreateYDBTopic("/local/order.events", 1) // CreateQueue rejects this name.
		s.WantAs("ADMIN", "GetQueueUrl", object{"QueueName": "order.events"}, "200")
		s.WantAs("ADMIN", "GetQueueUrl", object{"QueueName": "absent"}, missing)
		if s.DescribeYDBTopic("/local/absent") != nil {
			t.Error("a lookup has created a topic")
		}
	})
}

// The subscription is older than its queue's topic, so Subscribe could not add the consumer.
func TestDeliveryWaitsForTheRequestThatAddsAConsumer(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Catalog: teststack.AutoCreateConsumers}, func(_ *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "orders@late")
		s.CreateYDBTopic("/local/orders", 1)
		s.Publish(topic, "published")
		testcheck.Elapse(5 * time.Second)
		s.WantConsumers("/local/orders")

		s.Call("GetQueueUrl", object{"QueueName": "orders@late"})
		testcheck.Elapse(5 * time.Second)
		s.WantConsumers("/local/orders", "late")
		s.WantDrained("orders@late", "published")
	})
}

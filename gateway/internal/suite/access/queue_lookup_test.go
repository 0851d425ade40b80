package access_test

import (
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testcheck"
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
		o.KeyLimits = map[string]gateway.KeyLimits{"LIMITED": {Queues: 1}}
	}
	p.Catalog = teststack.AddConsumers
	teststack.InBubble(t, p, func(t *testing.T, s *teststack.Stack) {
		const missing = "400 QueueDoesNotExist"
		const mayNotCreate = "403 AuthorizationError User: arn:aws:iam::000000000000:user/USER is not authorized to perform: sqs:CreateQueue"
		s.MakeTopic("/local/orders", 1)
		s.Store("jobs")
		topic := s.FanOut("t", nil)
		s.WantAs("USER", "GetQueueUrl", object{"QueueName": "orders@a"}, missing)
		s.WantAs("USER", "SendMessage", teststack.SendTo("orders@a"), missing)
		s.WantAs("USER", "SetQueueAttributes", teststack.ChangeOf("jobs", teststack.RedriveTo("orders@a")), "400 does not exist")
		s.WantOutcome(s.SNSAs("USER", "Subscribe", teststack.NewSubscription("t", "orders@a")...), mayNotCreate)
		s.WantOutcome(s.SNSAs("USER", "Subscribe", teststack.NewSubscription("t", "jobs", "RedrivePolicy", teststack.DeadLettersTo("orders@a"))...), mayNotCreate)
		s.WriteBodies(topic, "for nobody")
		testcheck.Elapse(5 * time.Second)
		s.WantAs("MAKER", "GetQueueUrl", object{"QueueName": "orders@a"}, missing) // It may not receive.
		s.WantConsumers("/local/orders")

		s.WantAs("LIMITED", "GetQueueUrl", object{"QueueName": "orders@x1"}, "200")
		s.WantAs("LIMITED", "GetQueueUrl", object{"QueueName": "orders@x2"}, missing)
		s.WantAs("ADMIN", "GetQueueAttributes", object{"QueueUrl": "orders@read"}, "200")
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.ChangeOf("jobs", teststack.RedriveTo("orders@dead")), "200")
		s.FanOut("u", nil)
		s.WantOutcome(s.SNSAs("ADMIN", "Subscribe", teststack.NewSubscription("u", "orders@subscribed")...), "200")
		testcheck.Must(t, s.Server.DeclareTopics(t.Context(), []declared.Topic{{Name: "v", Subscriptions: []declared.Subscription{{Queue: "orders@declared"}}}}))
		s.WantConsumers("/local/orders", "dead", "declared", "read", "subscribed", "x1")

		s.MakeTopic("/local/order.events", 1) // CreateQueue rejects this name.
		s.WantAs("ADMIN", "GetQueueUrl", object{"QueueName": "order.events"}, "200")
		s.WantAs("ADMIN", "GetQueueUrl", object{"QueueName": "absent"}, missing)
		if s.Describe("/local/absent") != nil {
			t.Error("a lookup has created a topic")
		}
	})
}

// The subscription is older than its queue's topic, so only a delivery can add the consumer.
func TestDeliveryAddsAConsumer(t *testing.T) {
	t.Parallel()
	for _, keys := range []bool{false, true} {
		teststack.InBubble(t, teststack.Parts{Catalog: teststack.AddConsumers}, func(_ *testing.T, s *teststack.Stack) {
			topic := s.FanOut("t", nil)
			s.SubscribeRaw(topic, "orders@late")
			s.Catalog.RestrictLookups(keys)
			s.MakeTopic("/local/orders", 1)
			s.WriteBodies(topic, "published")
			testcheck.Elapse(5 * time.Second)
			s.WantConsumers("/local/orders", "late")
			s.WantBodies("orders@late", "published")
		})
	}
}

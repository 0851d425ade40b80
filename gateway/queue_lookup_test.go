package gateway_test

import (
	"slices"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testcheck"
)

func addConsumers(o *catalog.Options) { o.AutoCreateConsumer = true }

func (s *stack) wantConsumers(topic string, want ...string) {
	s.t.Helper()
	var got []string
	for _, c := range s.describe(topic).GetConsumers() {
		got = append(got, c.GetName())
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		s.t.Errorf("%s has the consumers %q, want %q", topic, got, want)
	}
}

func TestLookupAddsAConsumerUnderTheRulesOfCreateQueue(t *testing.T) {
	t.Parallel()
	p := withKeys(t, "off",
		sigv4.Key{AccessKeyID: "USER", Actions: []string{"GetQueueUrl", "SendMessage", "ReceiveMessage", "SetQueueAttributes", "sns:Subscribe"}},
		sigv4.Key{AccessKeyID: "MAKER", Actions: []string{"GetQueueUrl", "CreateQueue"}},
		sigv4.Key{AccessKeyID: "LIMITED", Queues: []string{"orders@x"}})
	keys := p.gateway
	p.gateway = func(o *gateway.Options) {
		keys(o)
		o.KeyLimits = map[string]gateway.KeyLimits{"LIMITED": {Queues: 1}}
	}
	p.catalog = addConsumers
	inBubble(t, p, func(t *testing.T, s *stack) {
		const missing = "400 QueueDoesNotExist"
		const mayNotCreate = "403 AuthorizationError User: arn:aws:iam::000000000000:user/USER is not authorized to perform: sqs:CreateQueue"
		s.makeTopic("/local/orders", 1)
		s.store("jobs")
		topic := s.fanOut("t", nil)
		s.wantAs("USER", "GetQueueUrl", object{"QueueName": "orders@a"}, missing)
		s.wantAs("USER", "SendMessage", sendTo("orders@a"), missing)
		s.wantAs("USER", "SetQueueAttributes", changeOf("jobs", redriveTo("orders@a")), "400 does not exist")
		s.wantOutcome(s.snsAs("USER", "Subscribe", newSubscription("t", "orders@a")...), mayNotCreate)
		s.wantOutcome(s.snsAs("USER", "Subscribe", newSubscription("t", "jobs", "RedrivePolicy", deadLettersTo("orders@a"))...), mayNotCreate)
		s.writeBodies(topic, "for nobody")
		testcheck.Elapse(5 * time.Second)
		s.wantAs("MAKER", "GetQueueUrl", object{"QueueName": "orders@a"}, missing) // It may not receive.
		s.wantConsumers("/local/orders")

		s.wantAs("LIMITED", "GetQueueUrl", object{"QueueName": "orders@x1"}, "200")
		s.wantAs("LIMITED", "GetQueueUrl", object{"QueueName": "orders@x2"}, missing)
		s.wantAs("ADMIN", "GetQueueAttributes", object{"QueueUrl": "orders@read"}, "200")
		s.wantAs("ADMIN", "SetQueueAttributes", changeOf("jobs", redriveTo("orders@dead")), "200")
		s.fanOut("u", nil)
		s.wantOutcome(s.snsAs("ADMIN", "Subscribe", newSubscription("u", "orders@subscribed")...), "200")
		testcheck.Must(t, s.server.DeclareTopics(t.Context(), []declared.Topic{{Name: "v", Subscriptions: []declared.Subscription{{Queue: "orders@declared"}}}}))
		s.wantConsumers("/local/orders", "dead", "declared", "read", "subscribed", "x1")

		s.makeTopic("/local/order.events", 1) // CreateQueue rejects this name.
		s.wantAs("ADMIN", "GetQueueUrl", object{"QueueName": "order.events"}, "200")
		s.wantAs("ADMIN", "GetQueueUrl", object{"QueueName": "absent"}, missing)
		if s.describe("/local/absent") != nil {
			t.Error("a lookup has created a topic")
		}
	})
}

// The subscription is older than its queue's topic, so only a delivery can add the consumer.
func TestDeliveryAddsAConsumer(t *testing.T) {
	t.Parallel()
	for _, keys := range []bool{false, true} {
		inBubble(t, parts{catalog: addConsumers}, func(_ *testing.T, s *stack) {
			topic := s.fanOut("t", nil)
			s.subscribeRaw(topic, "orders@late")
			s.catalog.RestrictLookups(keys)
			s.makeTopic("/local/orders", 1)
			s.writeBodies(topic, "published")
			testcheck.Elapse(5 * time.Second)
			s.wantConsumers("/local/orders", "late")
			s.wantBodies("orders@late", "published")
		})
	}
}

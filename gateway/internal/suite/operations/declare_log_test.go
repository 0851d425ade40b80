package operations_test

import (
	"log/slog"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestLogFollowsDeclaredEntriesThroughDeletion(t *testing.T) {
	t.Parallel()
	file := teststack.Declarations{
		Queues: []declare.Queue{{Name: "payments"}, {Name: "payments@billing"}},
		Topics: []declared.Topic{{Name: "events", Subscriptions: []declared.Subscription{{Queue: "payments"}}}},
	}
	log := new(testcheck.Log)
	opts := teststack.Options{Gateway: func(o *gateway.Options) {
		announce(file)(o)
		o.Logger = slog.New(slog.NewTextHandler(teststack.WithoutRequests(log), nil))
	}}
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		const created, deleted = "declaration created", "remove it from every configuration file"
		want := func(count int, texts ...string) {
			t.Helper()
			if got := log.Count(texts...); got != count {
				t.Errorf("got %d log lines with %q, want %d:\n%s", got, texts, count, log)
			}
		}
		start := func() { testcheck.Must(t, s.Server.Declarer().DeclareAll(t.Context(), file.Queues, file.Topics)) }

		start()
		start()
		want(2, created, "a queue")
		want(1, created, "an SNS topic", "events")

		const topic = teststack.TopicARNPrefix + "events"
		declaredSubscription := s.CallSNS("ListSubscriptions").Text("SubscriptionArn")
		s.CreateQueue("other", nil)
		s.CallSNS("Subscribe", "TopicArn", topic, "Protocol", "sqs", "Endpoint", teststack.QueueARNPrefix+"other")
		for _, arn := range s.CallSNS("ListSubscriptions").Texts["SubscriptionArn"] {
			if arn != declaredSubscription {
				s.CallSNS("Unsubscribe", "SubscriptionArn", arn)
			}
		}
		s.Call("DeleteQueue", object{"QueueUrl": "other"})
		want(0, deleted)

		s.Call("DeleteQueue", object{"QueueUrl": "payments@billing"})
		want(1, deleted, "WARN", "payments@billing")
		s.CallSNS("Unsubscribe", "SubscriptionArn", declaredSubscription)
		want(1, deleted, "WARN", "events")
		s.CallSNS("DeleteTopic", "TopicArn", topic)
		want(2, deleted, "WARN", "events")

		start()
		want(2, created, "payments@billing")
	})
}

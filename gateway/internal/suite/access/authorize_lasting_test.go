package access_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestLastingWriteNeedsThePathWhateverQueuesExist(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "audit", "deny", "enforce"} {
		p := teststack.WithKeys(t, mode,
			sigv4.Key{AccessKeyID: "TEAM", Queues: []string{"team", "orders@"}, Topics: []string{"team"}},
			sigv4.Key{AccessKeyID: "OWNER", Queues: []string{"team", "orders"}, Topics: []string{"team"}})
		teststack.Run(t, p, func(_ *testing.T, s *teststack.Stack) {
			s.StoreQueue("orders@team")
			s.StoreQueue("team-dead")
			s.WantAs("TEAM", "CreateQueue", queueWith("team-in", teststack.RedriveTo("team-dead")), "200")
			s.WantSNS(snsAs(s, "TEAM", "CreateTopic", teststack.CreateTopicParams("team")...), "200")
			order := func(key, sqsWant, snsWant string) {
				s.WantAs(key, "CreateQueue", queueWith("team-new", teststack.RedriveTo("orders@team")), sqsWant)
				s.WantAs(key, "SetQueueAttributes", teststack.SetAttributesParams("team-dead", teststack.RedriveTo("orders@team")), sqsWant)
				s.WantAs(key, "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "team-dead", "DestinationArn": teststack.QueueARNPrefix + "orders@team"}, sqsWant)
				s.WantSNS(snsAs(s, key, "Subscribe", teststack.SubscribeParams("team", "orders@team")...), snsWant)
			}
			const denied = "403 sqs:SendMessage on resource: " + teststack.QueueARNPrefix + "orders, which is needed because the messages reach every present and future queue"
			for _, joining := range []string{"orders@team", "orders@other"} {
				s.StoreQueue(joining)
				s.WantAs("TEAM", "SendMessage", teststack.SendParams("orders@team"), "200")
				order("TEAM", denied, "403 AuthorizationError")
				s.WantSNS(snsAs(s, "TEAM", "Subscribe", teststack.SubscribeParams("team", "team-in", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("orders@team"))...), "403 AuthorizationError")
			}
			order("OWNER", "200", "200")

			// A task without a destination writes to the sources.
			s.StoreQueue("team-back")
			s.WantAs("OWNER", "SetQueueAttributes", teststack.SetAttributesParams("orders@team", teststack.RedriveTo("team-back")), "200")
			s.WantAs("TEAM", "StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "team-back"}, denied)
		})
	}
}

// The source would get every copy as a new message.
func TestLastingWriteToItsOwnTopicIsRejected(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "off", teststack.WithoutKeys), func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("jobs", nil)
		s.CreateQueue("jobs@dead", nil)
		const shares = "shares the queue's YDB topic"
		s.WantError("SetQueueAttributes", teststack.SetAttributesParams("jobs", teststack.RedriveTo("jobs@dead")), 400, shares)
		s.WantError("SetQueueAttributes", teststack.SetAttributesParams("jobs@dead", teststack.RedriveTo("jobs")), 400, shares)
		s.WantError("CreateQueue", queueWith("jobs@new", teststack.RedriveTo("jobs@dead")), 400, shares)
		s.WantError("SetQueueAttributes", teststack.SetAttributesParams("jobs", teststack.RedriveTo("jobs@"+teststack.DefaultConsumer)), 400, "its own dead-letter queue")

		s.Call("SendMessage", teststack.SendParams("jobs"))
		w := s.AdminDo(admin.Options{}, http.MethodPost, "jobs/messages/redrive?all=true&to=jobs@dead")
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "the target is on the YDB topic of the source") {
			t.Errorf("the operator's redrive has status %d with %s", w.Code, w.Body)
		}

		_, err := s.Catalog.SetAttributes(t.Context(), "jobs", teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("jobs@dead", 1)})
		testcheck.Must(t, err)
		for _, task := range []object{
			{"SourceArn": teststack.QueueARNPrefix + "jobs@dead", "DestinationArn": teststack.QueueARNPrefix + "jobs"},
			{"SourceArn": teststack.QueueARNPrefix + "jobs@dead"},
		} {
			s.WantError("StartMessageMoveTask", task, 400, "cannot move to jobs, because it shares the YDB topic of jobs@dead.")
		}
		_, err = s.MoveRound("jobs@dead", "jobs", 1)
		if !errors.As(err, new(*consumer.UnmovableError)) {
			t.Errorf("a round of a stored task returns %v", err)
		}
		if stored := s.ReadRecords("/local/jobs", 0); len(stored) != 1 {
			t.Errorf("the topic has %d messages, want 1", len(stored))
		}
	})
}

func TestDeclaredRedrivePolicyOnItsOwnTopicHasNoEffect(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "off", teststack.WithoutKeys), func(t *testing.T, s *teststack.Stack) {
		testcheck.Must(t, s.Server.Declarer().Declare(t.Context(), []declare.Queue{
			{Name: "jobs", Attributes: teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("jobs@dead", 1)}}, {Name: "jobs@dead"},
		}))
		s.CreateQueue("jobs", object{"RedrivePolicy": teststack.RedrivePolicy("jobs@dead", 1)}) // A client repeats its CreateQueue.
		s.Call("SendMessage", teststack.SendParams("jobs"))
		for receive := range 4 {
			if got := s.Receive("jobs", object{"VisibilityTimeout": 0}); len(got) != 1 {
				t.Fatalf("receive %d returns %v", receive, got)
			}
			testcheck.Elapse(time.Second)
		}
		if stored := s.ReadRecords("/local/jobs", 0); len(stored) != 1 {
			t.Errorf("the topic has %d messages, want 1", len(stored))
		}
	})
}

func TestLastingWriteBackThroughSNSIsRejected(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "off", teststack.WithoutKeys), func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"source", "middle", "subscribed"} {
			s.CreateQueue(name, nil)
		}
		s.CreateQueue("jobs", object{"RedrivePolicy": teststack.RedrivePolicy("subscribed", 1)})
		s.SubscribeRaw(s.CreateSNSTopic("first", teststack.Attributes{"YdbTopic": "source"}), "middle")
		s.SubscribeRaw(s.CreateSNSTopic("second", teststack.Attributes{"YdbTopic": "middle"}), "subscribed")

		for _, target := range []string{"source", "middle"} {
			s.WantError("SetQueueAttributes", teststack.SetAttributesParams("subscribed", teststack.RedriveTo(target)), 400, "An SNS topic delivers")
			task := object{"SourceArn": teststack.QueueARNPrefix + "subscribed", "DestinationArn": teststack.QueueARNPrefix + target}
			s.WantError("StartMessageMoveTask", task, 400, "an SNS topic would deliver them to subscribed again")
			if w := s.AdminDo(admin.Options{}, http.MethodPost, "subscribed/messages/redrive?all=true&to="+target); w.Code != http.StatusBadRequest {
				t.Errorf("the operator's redrive has status %d with %s", w.Code, w.Body)
			}
			if _, err := s.MoveRound("subscribed", target, 1); !errors.As(err, new(*consumer.UnmovableError)) {
				t.Errorf("a round of a stored task returns %v", err)
			}
		}
		s.Call("SetQueueAttributes", teststack.SetAttributesParams("middle", teststack.RedriveTo("jobs")))
	})
}

func TestRedrivePolicyHasNoEffectOnceSNSLeadsBack(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "off", teststack.WithoutKeys), func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("source", nil)
		s.CreateQueue("jobs", object{"RedrivePolicy": teststack.RedrivePolicy("source", 1)})
		s.Call("SendMessage", teststack.SendParams("jobs"))
		s.SubscribeRaw(s.CreateSNSTopic("events", teststack.Attributes{"YdbTopic": "source"}), "jobs")

		for range 4 {
			s.Receive("jobs", object{"VisibilityTimeout": 0})
			testcheck.Elapse(time.Second)
		}
		if stored := s.ReadRecords("/local/jobs", 0); len(stored) != 1 {
			t.Errorf("the topic has %d messages, want 1", len(stored))
		}
		if w := s.AdminDo(admin.Options{}, http.MethodGet, "jobs"); !strings.Contains(w.Body.String(), "has no effect, because an SNS topic") {
			t.Errorf("the description has no warning: %s", w.Body)
		}
	})
}

func TestDeclaredLoopThroughSNSIsReported(t *testing.T) {
	t.Parallel()
	queues := []declare.Queue{{Name: "jobs", Attributes: teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("source", 1)}}, {Name: "source"}}
	topic := declared.Topic{Name: "events", Attributes: teststack.Attributes{"YdbTopic": "source"}, Subscriptions: []declared.Subscription{{Queue: "jobs"}}}

	warnings := declare.Warnings(auth.Options{}, queues, []declared.Topic{topic})
	if len(warnings) != 1 || !strings.Contains(warnings[0], "queue jobs has no effect, because an SNS topic") {
		t.Errorf("the warnings are %q", warnings)
	}
}

package gateway_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testcheck"
)

const loopingPolicy = `{"deadLetterTargetArn":"` + queuePrefix + `jobs@dead","maxReceiveCount":1}`

func withoutKeys(o *gateway.Options) { o.Auth = nil }

func TestLastingWriteNeedsThePathWhateverQueuesExist(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"off", "audit", "enforce"} {
		p := withKeys(t, mode,
			sigv4.Key{AccessKeyID: "TEAM", Queues: []string{"team", "orders@"}, Topics: []string{"team"}},
			sigv4.Key{AccessKeyID: "OWNER", Queues: []string{"team", "orders"}, Topics: []string{"team"}})
		inBubble(t, p, func(_ *testing.T, s *stack) {
			s.store("orders@team")
			s.store("team-dead")
			s.wantAs("TEAM", "CreateQueue", queueWith("team-in", redriveTo("team-dead")), "200")
			s.wantOutcome(s.snsAs("TEAM", "CreateTopic", newTopic("team")...), "200")
			order := func(key, sqsWant, snsWant string) {
				s.wantAs(key, "CreateQueue", queueWith("team-new", redriveTo("orders@team")), sqsWant)
				s.wantAs(key, "SetQueueAttributes", changeOf("team-dead", redriveTo("orders@team")), sqsWant)
				s.wantAs(key, "StartMessageMoveTask", object{"SourceArn": queuePrefix + "team-dead", "DestinationArn": queuePrefix + "orders@team"}, sqsWant)
				s.wantOutcome(s.snsAs(key, "Subscribe", newSubscription("team", "orders@team")...), snsWant)
			}
			const denied = "403 sqs:SendMessage on resource: " + queuePrefix + "orders, which is needed because the messages reach every present and future queue"
			for _, joining := range []string{"orders@team", "orders@other"} {
				s.store(joining)
				s.wantAs("TEAM", "SendMessage", sendTo("orders@team"), "200")
				order("TEAM", denied, "403 AuthorizationError")
				s.wantOutcome(s.snsAs("TEAM", "Subscribe", newSubscription("team", "team-in", "RedrivePolicy", deadLettersTo("orders@team"))...), "403 AuthorizationError")
			}
			order("OWNER", "200", "200")

			// A task without a destination writes to the sources.
			s.store("team-back")
			s.wantAs("OWNER", "SetQueueAttributes", changeOf("orders@team", redriveTo("team-back")), "200")
			s.wantAs("TEAM", "StartMessageMoveTask", object{"SourceArn": queuePrefix + "team-back"}, denied)
		})
	}
}

// The source would get every copy as a new message.
func TestLastingWriteToItsOwnTopicIsRejected(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "off", withoutKeys), func(t *testing.T, s *stack) {
		s.create("jobs", nil)
		s.create("jobs@dead", nil)
		const shares = "shares the queue's YDB topic"
		s.wantError("SetQueueAttributes", changeOf("jobs", redriveTo("jobs@dead")), 400, shares)
		s.wantError("SetQueueAttributes", changeOf("jobs@dead", redriveTo("jobs")), 400, shares)
		s.wantError("CreateQueue", queueWith("jobs@new", redriveTo("jobs@dead")), 400, shares)
		s.wantError("SetQueueAttributes", changeOf("jobs", redriveTo("jobs@"+defaultConsumer)), 400, "its own dead-letter queue")

		s.call("SendMessage", sendTo("jobs"))
		w := s.adminCall(admin.Options{}, http.MethodPost, "jobs/messages/redrive?all=true&to=jobs@dead")
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "the target is on the YDB topic of the source") {
			t.Errorf("the operator's redrive has status %d with %s", w.Code, w.Body)
		}

		_, err := s.catalog.SetAttributes(t.Context(), "jobs", settings{"RedrivePolicy": loopingPolicy})
		testcheck.Must(t, err)
		for _, task := range []object{
			{"SourceArn": queuePrefix + "jobs@dead", "DestinationArn": queuePrefix + "jobs"},
			{"SourceArn": queuePrefix + "jobs@dead"},
		} {
			s.wantError("StartMessageMoveTask", task, 400, "cannot move to jobs, because it shares the YDB topic of jobs@dead.")
		}
		_, err = s.server.MoveMessages(t.Context(), "jobs@dead", "jobs", 1)
		if !errors.As(err, new(*consumer.UnmovableError)) {
			t.Errorf("a round of a stored task returns %v", err)
		}
		if stored := s.read("/local/jobs", 0); len(stored) != 1 {
			t.Errorf("the topic has %d messages, want 1", len(stored))
		}
	})
}

func TestDeclaredRedrivePolicyOnItsOwnTopicHasNoEffect(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "off", withoutKeys), func(t *testing.T, s *stack) {
		testcheck.Must(t, s.server.Declare(t.Context(), []gateway.Declaration{
			{Name: "jobs", Attributes: settings{"RedrivePolicy": loopingPolicy}}, {Name: "jobs@dead"},
		}))
		s.create("jobs", object{"RedrivePolicy": loopingPolicy}) // A client repeats its CreateQueue.
		s.call("SendMessage", sendTo("jobs"))
		for receive := range 4 {
			if got := s.messages("jobs", object{"VisibilityTimeout": 0}); len(got) != 1 {
				t.Fatalf("receive %d returns %v", receive, got)
			}
			testcheck.Elapse(time.Second)
		}
		if stored := s.read("/local/jobs", 0); len(stored) != 1 {
			t.Errorf("the topic has %d messages, want 1", len(stored))
		}
	})
}

func TestLastingWriteBackThroughSNSIsRejected(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "off", withoutKeys), func(t *testing.T, s *stack) {
		for _, name := range []string{"source", "middle", "subscribed"} {
			s.create(name, nil)
		}
		s.create("jobs", object{"RedrivePolicy": redrivePolicy("subscribed", 1)})
		s.subscribeRaw(s.fanOut("first", settings{"YdbTopic": "source"}), "middle")
		s.subscribeRaw(s.fanOut("second", settings{"YdbTopic": "middle"}), "subscribed")

		for _, target := range []string{"source", "middle"} {
			s.wantError("SetQueueAttributes", changeOf("subscribed", redriveTo(target)), 400, "An SNS topic delivers")
			task := object{"SourceArn": queuePrefix + "subscribed", "DestinationArn": queuePrefix + target}
			s.wantError("StartMessageMoveTask", task, 400, "an SNS topic would deliver them to subscribed again")
			if w := s.adminCall(admin.Options{}, http.MethodPost, "subscribed/messages/redrive?all=true&to="+target); w.Code != http.StatusBadRequest {
				t.Errorf("the operator's redrive has status %d with %s", w.Code, w.Body)
			}
			if _, err := s.server.MoveMessages(t.Context(), "subscribed", target, 1); !errors.As(err, new(*consumer.UnmovableError)) {
				t.Errorf("a round of a stored task returns %v", err)
			}
		}
		s.call("SetQueueAttributes", changeOf("middle", redriveTo("jobs")))
	})
}

func TestRedrivePolicyHasNoEffectOnceSNSLeadsBack(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "off", withoutKeys), func(t *testing.T, s *stack) {
		s.create("source", nil)
		s.create("jobs", object{"RedrivePolicy": redrivePolicy("source", 1)})
		s.call("SendMessage", sendTo("jobs"))
		s.subscribeRaw(s.fanOut("events", settings{"YdbTopic": "source"}), "jobs")

		for range 4 {
			s.messages("jobs", object{"VisibilityTimeout": 0})
			testcheck.Elapse(time.Second)
		}
		if stored := s.read("/local/jobs", 0); len(stored) != 1 {
			t.Errorf("the topic has %d messages, want 1", len(stored))
		}
		if w := s.adminCall(admin.Options{}, http.MethodGet, "jobs"); !strings.Contains(w.Body.String(), "has no effect, because an SNS topic") {
			t.Errorf("the description has no warning: %s", w.Body)
		}
	})
}

func TestDeclaredLoopThroughSNSIsReported(t *testing.T) {
	t.Parallel()
	queues := []gateway.Declaration{{Name: "jobs", Attributes: settings{"RedrivePolicy": redrivePolicy("source", 1)}}, {Name: "source"}}
	topic := declared.Topic{Name: "events", Attributes: settings{"YdbTopic": "source"}, Subscriptions: []declared.Subscription{{Queue: "jobs"}}}

	warnings := gateway.DeclarationWarnings(gateway.Options{}, queues, []declared.Topic{topic})
	if len(warnings) != 1 || !strings.Contains(warnings[0], "queue jobs has no effect, because an SNS topic") {
		t.Errorf("the warnings are %q", warnings)
	}
}

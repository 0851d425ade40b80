package topics_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// onlyConsumer is the name of a consumer that another application has added to its topic.
const onlyConsumer = "orders@shop"

func runWithConsumer(t *testing.T, opts teststack.Options, test func(*testing.T, *teststack.Stack)) {
	t.Helper()
	if opts.Log == nil {
		opts.Log = new(testcheck.Log)
	}
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/orders", 1, "shop")
		test(t, s)
	})
}

// wantLastError checks that the failure of a queue's subscription to the topic t contains a text.
func wantLastError(s *teststack.Stack, queue, text string) {
	s.T.Helper()
	if got := s.SubscriptionStatus("t", queue).LastError; !strings.Contains(got, text) {
		s.T.Errorf("the subscription reports %q, want %q", got, text)
	}
}

func TestSubscribeRejectsANameThatIsOnlyAConsumer(t *testing.T) {
	t.Parallel()
	for _, opts := range []teststack.Options{{}, {Catalog: teststack.AutoCreateConsumers}} {
		runWithConsumer(t, opts, func(t *testing.T, s *teststack.Stack) {
			s.CreateSNSTopic("t", nil)
			s.CreateQueue("q", nil)
			wantRejected := func(reason, action string, params ...string) {
				t.Helper()
				got := s.DoSNS(s.SNSRequest(action, params...))
				if got.Text("Code") != "InvalidParameter" || !strings.Contains(got.Text("Message"), reason) {
					t.Errorf("%s returns %+v, want the reason %q", action, got, reason)
				}
			}

			const remedy = "call CreateQueue or declare the queue"
			policy := teststack.SubscriptionRedrivePolicy(onlyConsumer)
			wantRejected(remedy, "Subscribe", teststack.SubscribeParams("t", onlyConsumer)...)
			wantRejected(remedy, "Subscribe", teststack.SubscribeParams("t", "q", "RedrivePolicy", policy)...)
			wantRejected("receive-only", "Subscribe", teststack.SubscribeParams("t", "orders@new.fifo")...)

			arn := s.CallSNS("Subscribe", teststack.SubscribeParams("t", "q")...).Text("SubscriptionArn")
			wantRejected(remedy, "SetSubscriptionAttributes",
				"SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", policy)
			s.WantStoredAttribute(entry.Subscription("t", "q"), "RedrivePolicy", "")
			s.WantConsumers("/local/orders", "shop")

			s.CallSNS("Subscribe", teststack.SubscribeParams("t", "later@shop")...)
			s.CreateQueue(onlyConsumer, nil)
			s.CallSNS("Subscribe", teststack.SubscribeParams("t", onlyConsumer)...)
		})
	}
}

func TestDeclaredSubscriptionNeedsMoreThanAConsumer(t *testing.T) {
	t.Parallel()
	redrive := teststack.Attributes{"RedrivePolicy": teststack.SubscriptionRedrivePolicy(onlyConsumer)}
	for _, sub := range []declared.Subscription{{Queue: onlyConsumer}, {Queue: "q", Attributes: redrive}} {
		runWithConsumer(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			d := teststack.DeclaredQueue("q", nil)
			d.Topics = []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{sub}}}
			predict := func() error {
				return declare.CheckTargets(t.Context(), auth.Options{Catalog: s.Catalog}, d.Queues, d.Topics)
			}

			for _, err := range []error{predict(), s.TryDeclare(d)} {
				if !errors.As(err, new(*declared.Error)) || !strings.Contains(err.Error(), "declare it under queues") {
					t.Errorf("the declaration returns %v", err)
				}
			}

			// The gateway starts if the subscription exists.
			s.SubscribeRaw(s.CreateSNSTopic("t", nil), sub.Queue)
			testcheck.Must(t, predict())
			if got := s.ReviewDeclarations(d, ""); len(got) != 1 || !strings.Contains(got[0], "only a consumer") {
				t.Errorf("the warnings are %q", got)
			}

			d.Queues = append(d.Queues, declare.Queue{Name: onlyConsumer})
			if got := s.ReviewDeclarations(d, ""); len(got) > 0 {
				t.Errorf("with a declared queue, the warnings are %q", got)
			}
			s.Declare(d)
		})
	}
}

func TestDeliveriesWaitUntilTheirConsumerIsAQueue(t *testing.T) {
	t.Parallel()
	redriveTo := func(queue string) []string {
		return []string{"RedrivePolicy", teststack.SubscriptionRedrivePolicy(queue)}
	}
	for name, c := range map[string]struct {
		queue      string
		attributes []string
	}{
		"queue":                     {queue: onlyConsumer},
		"missing dead-letter queue": {onlyConsumer, redriveTo("gone")},
		"dead-letter queue":         {"gone", redriveTo(onlyConsumer)},
	} {
		t.Run(name, func(t *testing.T) {
			runWithConsumer(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				topic := s.CreateSNSTopic("t", nil)
				s.SubscribeRaw(topic, c.queue, c.attributes...)
				s.Publish(topic, "a", "b")
				testcheck.Elapse(time.Minute)
				s.Publish(topic, "c")
				testcheck.Elapse(time.Minute)

				wantLastError(s, c.queue, "create or declare the queue")
				if got := s.QueueNames(); len(got) > 0 || len(s.ReadRecords("/local/orders", 0)) > 0 {
					t.Errorf("the deliveries have used the topic; the queues are %q", got)
				}

				s.CreateQueue(onlyConsumer, nil)
				testcheck.Elapse(5 * time.Second)
				s.WantDrained(onlyConsumer, "a", "b", "c")
			})
		})
	}
}

func TestWaitForAConsumerEnds(t *testing.T) {
	t.Parallel()
	for outcome, end := range map[string]func(*teststack.Stack){
		"expired": func(*teststack.Stack) { testcheck.Elapse(2 * time.Minute) },
		"dropped": func(s *teststack.Stack) {
			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", DropConsumers: []string{"shop"}})
		},
		"dead_lettered": func(s *teststack.Stack) { s.CreateQueue("dead", nil) },
	} {
		t.Run(outcome, func(t *testing.T) {
			runWithConsumer(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				topic := s.CreateSNSTopic("t", nil)
				s.SubscribeRaw(topic, onlyConsumer,
					"MessageRetentionPeriod", "60", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
				s.Publish(topic, "a")
				testcheck.Elapse(10 * time.Second)

				end(s)
				testcheck.Elapse(5 * time.Second)
				if got := s.SubscriptionStatus("t", onlyConsumer); got.Outcomes[outcome] != 1 || got.LastError != "" {
					t.Errorf("the outcomes are %v, and the error is %q", got.Outcomes, got.LastError)
				}
			})
		})
	}
}

func TestSubscriptionThatWaitsForAConsumerIsRemovedAtOnce(t *testing.T) {
	t.Parallel()
	runWithConsumer(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", nil)
		s.CreateQueue("q", nil)
		s.SubscribeRaw(topic, "q")
		sub := s.SubscribeRaw(topic, onlyConsumer)
		s.Publish(topic, "a")
		s.WantDrained("q", "a")

		began := time.Now()
		s.CallSNS("Unsubscribe", "SubscriptionArn", teststack.TopicARNPrefix+"t:"+sub.ID)
		if took := time.Since(began); took > time.Second {
			t.Errorf("Unsubscribe took %v", took)
		}
	})
}

func TestRemovalFirstDeliversToAQueueThatWasJustCreated(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"Unsubscribe", "DeleteTopic"} {
		t.Run(action, func(t *testing.T) {
			runWithConsumer(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
				const arn = teststack.TopicARNPrefix + "t"
				topic := s.CreateSNSTopic("t", nil)
				sub := s.SubscribeRaw(topic, onlyConsumer)
				s.Publish(topic, "waits")
				testcheck.Elapse(time.Minute)

				s.CreateQueue(onlyConsumer, nil)
				s.Publish(topic, "follows")
				if action == "Unsubscribe" {
					s.CallSNS(action, "SubscriptionArn", arn+":"+sub.ID)
				} else {
					s.CallSNS(action, "TopicArn", arn)
				}
				s.WantDrained(onlyConsumer, "waits", "follows")
			})
		})
	}
}

// publishRejected subscribes the queue q with a dead-letter queue, and returns the subscription's ARN. It publishes
// the message "rejected", which q rejects, and then the message "follows".
func publishRejected(s *teststack.Stack, deadLetters string) string {
	topic := s.CreateSNSTopic("t", nil)
	s.CreateQueue("q", nil)
	sub := s.SubscribeRaw(topic, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy(deadLetters))

	// A raw delivery cannot have this many attributes.
	params := []string{"TopicArn", teststack.TopicARNPrefix + "t", "Message", "rejected"}
	for i := range 11 {
		prefix := fmt.Sprintf("MessageAttributes.entry.%d.", i+1)
		params = append(params, prefix+"Name", fmt.Sprint("a", i))
		params = append(params, prefix+"Value.DataType", "String", prefix+"Value.StringValue", "v")
	}
	s.CallSNS("Publish", params...)
	s.Publish(topic, "follows")
	testcheck.Elapse(time.Minute)
	return teststack.TopicARNPrefix + "t:" + sub.ID
}

// wantRemovalToFail checks that Unsubscribe does not discard the messages that wait.
func wantRemovalToFail(s *teststack.Stack, arn string) {
	s.T.Helper()
	got := s.DoSNS(s.SNSRequest("Unsubscribe", "SubscriptionArn", arn))
	if got.Text("Code") != "ServiceUnavailable" {
		s.T.Fatalf("Unsubscribe returns %+v", got)
	}
}

func TestRemovalKeepsTheMessagesThatWaitForADeadLetterQueue(t *testing.T) {
	t.Parallel()
	autoCreating := teststack.Options{Catalog: teststack.AutoCreateConsumers}
	for name, c := range map[string]struct {
		opts          teststack.Options
		deadLetters   string
		removesPolicy bool
	}{
		"consumer becomes a queue":      {deadLetters: onlyConsumer},
		"policy is removed":             {deadLetters: onlyConsumer, removesPolicy: true},
		"auto-creation, kept consumer":  {opts: autoCreating, deadLetters: onlyConsumer},
		"auto-creation, without one":    {opts: autoCreating, deadLetters: "orders@dead"},
		"auto-creation, removed policy": {opts: autoCreating, deadLetters: "orders@dead", removesPolicy: true},
	} {
		t.Run(name, func(t *testing.T) {
			runWithConsumer(t, c.opts, func(_ *testing.T, s *teststack.Stack) {
				arn := publishRejected(s, c.deadLetters)
				wantLastError(s, "q", "wait for queue "+c.deadLetters)
				wantLastError(s, "q", "or remove the RedrivePolicy")
				wantRemovalToFail(s, arn)

				if c.removesPolicy {
					s.CallSNS("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RedrivePolicy")
				} else {
					s.CreateQueue(c.deadLetters, nil)
				}
				s.CallSNS("Unsubscribe", "SubscriptionArn", arn)
				s.WantDrained("q", "follows")
				if !c.removesPolicy {
					s.WantDrained(c.deadLetters, "rejected")
				}
			})
		})
	}
}

func TestMessagesBehindARejectedOneDoNotExpire(t *testing.T) {
	t.Parallel()
	runWithConsumer(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		arn := publishRejected(s, onlyConsumer)
		s.CallSNS("SetSubscriptionAttributes",
			"SubscriptionArn", arn, "AttributeName", "MessageRetentionPeriod", "AttributeValue", "600")
		testcheck.Elapse(7 * time.Minute)
		wantLastError(s, "q", "wait for queue "+onlyConsumer)

		testcheck.Elapse(3 * time.Minute)
		s.WantDrained("q", "follows")
	})
}

func TestSubscriptionThatWaitsForADeadLetterQueueCanBeRemovedAfterItsQueue(t *testing.T) {
	t.Parallel()
	runWithConsumer(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		arn := publishRejected(s, onlyConsumer)
		s.Call("DeleteQueue", object{"QueueUrl": "q"})
		s.CallSNS("Unsubscribe", "SubscriptionArn", arn)
	})
}

// publishToLimitedQueue is like publishRejected, but the first message is rejected by the YDB topic of the queue named
// "limited", which it creates.
func publishToLimitedQueue(s *teststack.Stack, queue, deadLetters string) string {
	topic := s.CreateSNSTopic("t", nil)
	s.CreateQueue("limited", nil)
	s.LimitCodecs("/local/limited", codec.Raw)
	sub := s.SubscribeRaw(topic, queue, "RedrivePolicy", teststack.SubscriptionRedrivePolicy(deadLetters))

	// Attributes that do not fit into the metadata need the envelope codec.
	large := []codec.Attribute{{Name: "a", DataType: "String", Value: []byte(strings.Repeat("x", 5000))}}
	s.PublishMessages(topic, codec.Message{Body: []byte("rejected"), Attributes: large})
	s.Publish(topic, "follows")
	testcheck.Elapse(time.Minute)
	return teststack.TopicARNPrefix + "t:" + sub.ID
}

func TestMessageThatTheDeadLetterQueueRejectsWaitsForItsQueue(t *testing.T) {
	t.Parallel()
	runWithConsumer(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		arn := publishToLimitedQueue(s, onlyConsumer, "limited")
		wantLastError(s, onlyConsumer, "or remove the RedrivePolicy")
		wantRemovalToFail(s, arn)

		s.CreateQueue(onlyConsumer, nil)
		s.CallSNS("Unsubscribe", "SubscriptionArn", arn)
		s.WantDrained(onlyConsumer, "rejected", "follows")
	})
}

func TestWaitingMessageIsOfferedAgainAfterANewRedrivePolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ queue, deadLetters, newPolicy, receiver string }{
		"another dead-letter queue": {onlyConsumer, "limited", teststack.SubscriptionRedrivePolicy("other"), "other"},
		"the queue accepts it now":  {"limited", onlyConsumer, "", "limited"},
	} {
		t.Run(name, func(t *testing.T) {
			runWithConsumer(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
				s.CreateQueue("other", nil)
				arn := publishToLimitedQueue(s, c.queue, c.deadLetters)

				s.LimitCodecs("/local/limited")
				s.CallSNS("SetSubscriptionAttributes",
					"SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", c.newPolicy)
				testcheck.Elapse(5 * time.Second)
				s.WantDrained(c.receiver, "rejected", "follows")
			})
		})
	}
}

func TestRemovalOfAWaitingSubscriptionWhoseDeadLetterQueueDenies(t *testing.T) {
	t.Parallel()
	for name, allowed := range map[string]string{
		"the denial lasts":                "",
		"the queue was just created":      onlyConsumer,
		"the denial has just been lifted": "dead",
	} {
		t.Run(name, func(t *testing.T) {
			opts := teststack.Options{Gateway: teststack.EnforcePolicies}
			runWithConsumer(t, opts, func(_ *testing.T, s *teststack.Stack) {
				topic := s.CreateSNSTopic("t", nil)
				s.CreateQueue("dead", nil)
				sub := s.SubscribeRaw(topic, onlyConsumer, "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
				testcheck.Elapse(time.Minute)
				s.Publish(topic, "waits")
				testcheck.Elapse(time.Minute)
				s.CreateQueue("unrelated", nil) // Any change of the catalog makes a denied delivery start again.
				testcheck.Elapse(time.Minute)
				wantLastError(s, onlyConsumer, "wait for queue "+onlyConsumer)

				policy := object{"Policy": teststack.Policy(teststack.GrantToTopic("t"))}
				switch allowed {
				case onlyConsumer:
					s.CreateQueue(allowed, policy)
				case "dead":
					s.Call("SetQueueAttributes", object{"QueueUrl": allowed, "Attributes": policy})
				}
				s.CallSNS("Unsubscribe", "SubscriptionArn", teststack.TopicARNPrefix+"t:"+sub.ID)
				if allowed != "" {
					s.WantDrained(allowed, "waits")
				}
			})
		})
	}
}

func TestDeliveryRestoresOnlyAQueueThatWasNotDeleted(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{Catalog: teststack.AutoCreateConsumers}
	runWithConsumer(t, opts, func(t *testing.T, s *teststack.Stack) {
		const queue = "orders@ledger"
		topic := s.CreateSNSTopic("t", nil)
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", queue, "RawMessageDelivery", "true")...)

		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", DropConsumers: []string{"ledger"}})
		for range 4 {
			_, _ = s.Catalog.Check(t.Context(), queue) // It fails while the consumer is missing.
			testcheck.Elapse(10 * time.Second)
		}
		if got := s.QueueNames(); len(got) > 0 {
			t.Fatalf("without their consumers, the queues are %q", got)
		}
		s.Publish(topic, "restores")
		testcheck.Elapse(time.Second)
		if got := s.QueueNames(); !slices.Equal(got, []string{queue}) {
			t.Fatalf("after a delivery, the queues are %q", got)
		}
		s.WantDrained(queue, "restores")

		s.Call("DeleteQueue", object{"QueueUrl": queue})
		s.Publish(topic, "waits")
		testcheck.Elapse(time.Minute)
		s.WantConsumers("/local/orders", "shop")
		if got := s.QueueNames(); len(got) > 0 {
			t.Errorf("after the deletion, the queues are %q", got)
		}

		s.DropYDBTopic("/local/orders")
		testcheck.Elapse(5 * time.Second)
		s.WantDeliveries("t", queue, 1, 0, 0, 1)
	})
}

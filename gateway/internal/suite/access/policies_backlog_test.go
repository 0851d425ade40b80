package access_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/declare"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// These tests are about SNS messages that were published before a policy began to deny their delivery.

// publishBacklog publishes three messages to a new topic "t", and lets them wait for a minute. It returns the function
// that lets the subscribed queue accept writes again. The queue must be on the YDB topic "q".
func publishBacklog(s *teststack.Stack, queue string, attributes ...string) (restore func()) {
	topic := s.CreateSNSTopic("t", nil)
	s.SubscribeRaw(topic, queue, attributes...)
	restore = s.RejectWriteSessions("q")
	s.Publish(topic, "1", "2", "3")
	testcheck.Elapse(time.Minute)
	return restore
}

// wantWaiting checks the lag of a queue's subscription to the topic "t".
func wantWaiting(s *teststack.Stack, queue string, want int64) {
	s.T.Helper()
	if status := s.SubscriptionStatus("t", queue); status.Lag == nil || status.Lag.Messages != want {
		s.T.Errorf("%s has the lag %v and the outcomes %v, want %d waiting messages", queue, status.Lag, status.Outcomes, want)
	}
}

// afterAttempt is enough time for a failing write to end.
const afterAttempt = 15 * time.Second

func TestBacklogOutlastsALaterDenial(t *testing.T) {
	t.Parallel()
	for _, queue := range []string{"q", "q@billing"} {
		inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
			s.StoreQueue("q", allowDeliveries())
			s.StoreQueue(queue, allowDeliveries())
			restore := publishBacklog(s, queue)
			s.StoreQueue("q", denyDeliveries())
			testcheck.Elapse(afterAttempt)
			restore()
			testcheck.Elapse(10 * time.Minute)
			wantWaiting(s, queue, 3)

			s.StoreQueue("q", allowDeliveries())
			testcheck.Elapse(2 * time.Second)
			s.WantDeliveries("t", queue, 3, 0, 0, 0)
		})
	}
}

func TestMessageOutlastsADenialOfTheSameInstant(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "enforce"), func(_ *testing.T, s *teststack.Stack) {
		s.StoreQueue("q", allowDeliveries())
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		restore := s.RejectWriteSessions("q")
		s.Publish(topic, "1")
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("q", object{"Policy": ""}), "200")
		testcheck.Elapse(time.Minute)
		restore()

		s.StoreQueue("q", allowDeliveries())
		testcheck.Elapse(2 * time.Second)
		s.WantDeliveries("t", "q", 1, 0, 0, 0)
	})
}

func TestMessageThatFollowsADenialIsDropped(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
		s.StoreQueue("q", allowDeliveries())
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		s.StoreQueue("q", denyDeliveries())
		testcheck.Elapse(3 * time.Second)

		s.Publish(topic, "1")
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("q", object{"VisibilityTimeout": "5"}), "200")
		testcheck.Elapse(22 * time.Second)
		s.WantDeliveries("t", "q", 0, 0, 0, 1)
	})
}

func TestBacklogGoesToTheDeadLetterQueueOnlyIfADenialLasts(t *testing.T) {
	t.Parallel()
	for denied, want := range map[time.Duration]int64{afterAttempt: 0, time.Minute: 3} {
		inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
			s.StoreQueue("q", allowDeliveries())
			s.StoreQueue("dead", allowDeliveries())
			restore := publishBacklog(s, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
			s.StoreQueue("q", denyDeliveries())
			testcheck.Elapse(afterAttempt)
			restore()
			testcheck.Elapse(denied - afterAttempt)

			s.StoreQueue("q", allowDeliveries())
			testcheck.Elapse(afterAttempt)
			s.WantDeliveries("t", "q", 3-want, 0, want, 0)
		})
	}
}

func TestDeadLetterOutlastsALaterDenial(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
		s.StoreQueue("q", allowDeliveries())
		restore := publishBacklog(s, "missing", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("q"))
		s.StoreQueue("q", denyDeliveries())
		testcheck.Elapse(time.Minute)
		restore()

		s.StoreQueue("q", allowDeliveries())
		testcheck.Elapse(2 * time.Second)
		s.WantDeliveries("t", "missing", 0, 0, 3, 0)
	})
}

func TestBacklogOutlastsADenialThatBeginsByTheClock(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
		now := time.Now().Unix()
		period := fmt.Sprintf(`"Condition":{"DateGreaterThan":{"aws:EpochTime":"%d"},"DateLessThan":{"aws:EpochTime":"%d"}}`, now+30, now+120)
		s.StoreQueue("q", allowDeliveries(), teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage", period))
		publishBacklog(s, "q")()
		testcheck.Elapse(30 * time.Second)
		wantWaiting(s, "q", 3)
		testcheck.Elapse(time.Minute)
		s.WantDeliveries("t", "q", 3, 0, 0, 0)
	})
}

func TestBacklogOutlastsARestartThatEnforcesPolicies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log)})
		s.CreateQueue("q", nil)
		restore := publishBacklog(s, "q")
		testcheck.Must(t, s.Consumer.Close(t.Context()))
		restore()

		s = teststack.New(t, teststack.Options{SharedServer: server, Log: new(testcheck.Log), Gateway: teststack.EnforcePolicies})
		testcheck.Elapse(10 * time.Minute)
		s.WantDrained("q")
		s.StoreQueue("q", allowDeliveries())
		testcheck.Elapse(2 * time.Second)
		s.WantDrained("q", "1", "2", "3")
	})
}

func TestDeliveriesWaitForADeclaredPolicy(t *testing.T) {
	t.Parallel()
	allow, deny := teststack.Policy(allowDeliveries()), teststack.Policy(denyDeliveries())
	queues := []declare.Queue{
		{Name: "opened", Attributes: teststack.Attributes{"Policy": allow}},
		{Name: "closed", Attributes: teststack.Attributes{"Policy": deny}},
		{Name: "unchanged", Attributes: teststack.Attributes{"Policy": allow}},
	}
	for _, mode := range []string{"deny", "enforce"} {
		opts := teststack.WithPolicies(t, mode, func(o *gateway.Options) { o.Declarations = queues })
		teststack.Run(t, opts, func(_ *testing.T, s *teststack.Stack) {
			topic := s.CreateSNSTopic("t", nil)
			s.StoreQueue("opened", denyDeliveries())
			for _, name := range []string{"closed", "closed@audit", "unchanged"} {
				s.StoreQueue(name, allowDeliveries())
			}
			for _, name := range []string{"opened", "closed@audit", "unchanged"} {
				s.SubscribeRaw(topic, name)
			}

			s.Publish(topic, "1")
			testcheck.Elapse(time.Minute)
			s.WantDeliveries("t", "unchanged", 1, 0, 0, 0)

			s.Declare(teststack.Declarations{Queues: queues})
			testcheck.Elapse(3 * time.Second)
			s.WantDeliveries("t", "opened", 1, 0, 0, 0)
			wantWaiting(s, "closed@audit", 1)

			// A client may replace the policy once it is applied.
			s.StoreQueue("closed", allowDeliveries())
			testcheck.Elapse(2 * time.Second)
			s.WantDeliveries("t", "closed@audit", 1, 0, 0, 0)
		})
	}
}

// startRecording starts a gateway that records its settings, as the server program does.
func startRecording(t *testing.T, server *testserver.Server, mode string) *teststack.Stack {
	t.Helper()
	return teststack.New(t, teststack.Options{
		SharedServer: server, Log: new(testcheck.Log),
		Gateway: func(o *gateway.Options) { o.Policies = mode },
		Catalog: func(o *catalog.Options) { o.RecordSettings, o.SnapshotAfter = true, 1 },
	})
}

func TestRestartKeepsOnlyTheMessagesThatMayPrecedeADenial(t *testing.T) {
	t.Parallel()
	byTag := teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage", `"Condition":{"Null":{"aws:ResourceTag/open":"true"}}`)
	for name, c := range map[string]struct {
		formerMode, deny string
		denyFollows      bool
		want             []string
	}{
		"same mode":    {formerMode: "enforce", deny: denyDeliveries()},
		"another mode": {formerMode: "off", deny: denyDeliveries(), want: []string{"before"}},
		"later policy": {formerMode: "enforce", deny: denyDeliveries(), denyFollows: true, want: []string{"before"}},
		"tested tags":  {formerMode: "enforce", deny: byTag},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := testserver.Start(t, topicd.Options{})
				startRecording(t, server, "enforce").ShutDown()
				testcheck.Elapse(time.Minute)

				s := startRecording(t, server, c.formerMode)
				s.StoreQueue("q", c.deny)
				topic := s.CreateSNSTopic("t", nil)
				s.SubscribeRaw(topic, "q")
				restore := s.RejectWriteSessions("q")
				if c.denyFollows {
					s.StoreQueue("q", allowDeliveries())
				}
				testcheck.Elapse(5 * time.Second)
				s.Publish(topic, "before")
				testcheck.Elapse(5 * time.Second)
				if c.denyFollows {
					s.StoreQueue("q", c.deny)
				}
				s.ShutDown()
				restore()

				s = startRecording(t, server, "enforce")
				testcheck.Elapse(3 * time.Second)
				s.Publish(topic, "after")
				testcheck.Elapse(time.Minute)
				s.StoreQueue("q", allowDeliveries())
				testcheck.Elapse(2 * time.Second)
				s.WantDrained("q", c.want...)
			})
		})
	}
}

func TestDenialHoldsBehindAWaitingMessage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		queue, mode string
		serverAhead time.Duration
	}{{"q", "deny", 0}, {"q", "enforce", 0}, {"q@billing", "deny", 0}, {"q@billing", "enforce", 0}, {"q", "deny", time.Minute}} {
		var server testfault.Clock
		server.Set(c.serverAhead)
		opts := teststack.WithPolicies(t, c.mode)
		opts.Server = func(o *topicd.Options) { o.Clock = &server }
		opts.Consumer = func(o *consumer.Options) { o.CheckClock = true }
		teststack.Run(t, opts, func(_ *testing.T, s *teststack.Stack) {
			queue := c.queue
			s.StoreQueue("q", allowDeliveries())
			s.StoreQueue(queue, allowDeliveries())
			restore := publishBacklog(s, queue)
			topic := s.CreateSNSTopic("t", nil)
			s.StoreQueue("q", denyDeliveries())
			testcheck.Elapse(afterAttempt)
			restore()

			s.Publish(topic, "denied")
			testcheck.Elapse(10 * time.Second)
			s.StoreQueue("q", allowDeliveries(), denyDeliveries()) // The denial goes on under another policy.
			testcheck.Elapse(5 * time.Second)
			s.Publish(topic, "denied too")
			testcheck.Elapse(10 * time.Second)
			s.Publish(topic, "young")
			testcheck.Elapse(15 * time.Second)

			s.StoreQueue("q", allowDeliveries())
			testcheck.Elapse(2 * time.Second)
			s.WantDeliveries("t", queue, 4, 0, 0, 2)
		})
	}
}

func TestRejectedMessageOutlastsALaterDenialOfTheDeadLetterQueue(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
		s.StoreQueue("q", allowDeliveries())
		s.StoreQueue("dead", allowDeliveries())
		restore := publishBacklog(s, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		tooMany := codec.Message{Body: []byte("rejected")}
		for i := range 11 {
			tooMany.Attributes = append(tooMany.Attributes, codec.Attribute{Name: fmt.Sprint("a", i), DataType: "String", Value: []byte("v")})
		}
		s.PublishMessages(s.CreateSNSTopic("t", nil), tooMany)
		s.StoreQueue("dead", denyDeliveries())
		restore()
		testcheck.Elapse(10 * time.Minute)
		wantWaiting(s, "q", 1)

		s.StoreQueue("dead", allowDeliveries())
		testcheck.Elapse(2 * time.Second)
		s.WantDeliveries("t", "q", 3, 0, 1, 0)
	})
}

func TestDeclaredPolicyDoesNotWaitForNewQueues(t *testing.T) {
	t.Parallel()
	queues := []declare.Queue{
		{Name: "new"},
		{Name: "q", Attributes: teststack.Attributes{"Policy": teststack.Policy(allowDeliveries())}},
	}
	opts := teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.Declarations = queues })
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("q", denyDeliveries())
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		s.Publish(topic, "1")

		s.Control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 1, Per: time.Hour}}})
		if s.TryDeclare(teststack.Declarations{Queues: queues}) == nil {
			t.Fatal("the quota has not held up the new queue")
		}
		testcheck.Elapse(afterAttempt)
		s.WantDeliveries("t", "q", 1, 0, 0, 0)
	})
}

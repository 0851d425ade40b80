package access_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/declare"
	"sqsgate/internal/testing/testcheck"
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

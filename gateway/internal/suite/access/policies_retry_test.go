package access_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// These tests are about the retries of an SNS delivery that a policy denies.

func denyDeliveries() string {
	return teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage")
}

func allowDeliveries() string {
	return teststack.Statement("Allow", teststack.SNSPrincipal, "sqs:SendMessage")
}

// inEnforcingModes runs a test in each mode that can deny a delivery.
func inEnforcingModes(t *testing.T, test func(t *testing.T, s *teststack.Stack, mode string)) {
	t.Helper()
	for _, mode := range []string{"deny", "enforce"} {
		t.Run(mode, func(t *testing.T) {
			teststack.Run(t, teststack.WithPolicies(t, mode), func(t *testing.T, s *teststack.Stack) { test(t, s, mode) })
		})
	}
}

// receiveNow returns the bodies that one short poll gets.
func receiveNow(s *teststack.Stack, queue string) (bodies []string) {
	s.T.Helper()
	request := s.Request("ReceiveMessage", object{"QueueUrl": queue, "MaxNumberOfMessages": 10})
	response, err := s.Do(s.T.Context(), s.Sign("sqs", "ADMIN", request))
	testcheck.Must(s.T, err)

	var result struct{ Messages []struct{ Body string } }
	testcheck.Must(s.T, json.Unmarshal(response.Body, &result))
	for _, m := range result.Messages {
		bodies = append(bodies, m.Body)
	}
	return bodies
}

func TestDeniedDeliveriesArriveInOrderOnceThePolicyAllowsThem(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(t *testing.T, s *teststack.Stack, mode string) {
		s.WantAs("ADMIN", "CreateQueue", queueWith("q.fifo", object{"FifoQueue": "true", "Policy": teststack.Policy(denyDeliveries())}), "200")
		topic := s.CreateSNSTopic("t.fifo", nil)
		s.SubscribeRaw(topic, "q.fifo")
		want := teststack.Numbers(0, 6)
		for i, body := range want {
			if i == len(want)-1 {
				s.StoreQueue("q.fifo", allowDeliveries())
			}
			s.PublishMessages(topic, codec.Message{Body: []byte(body), GroupID: "g", DeduplicationID: body})
			testcheck.Elapse(3700 * time.Millisecond)
		}

		s.WantDeliveries("t.fifo", "q.fifo", 6, 0, 0, 0)
		if got := receiveNow(s, "q.fifo"); !slices.Equal(got, want) {
			t.Errorf("received %v, want %v", got, want)
		}
		if got, want := fmt.Sprint(decisions(s)), "["+mode+" delivery deny 1]"; got != want {
			t.Errorf("the decisions are %s, want %s", got, want)
		}
	})
}

func TestDeniedSubscriptionLagsByTwentySeconds(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(t *testing.T, s *teststack.Stack, mode string) {
		topic := s.CreateSNSTopic("t", nil)
		s.StoreQueue("closed", denyDeliveries())
		s.StoreQueue("open", allowDeliveries())
		s.StoreQueue("dead", allowDeliveries())
		s.SubscribeRaw(topic, "closed", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		s.SubscribeRaw(topic, "open")
		s.SubscribeRaw(topic, "missing")

		const seconds, perSecond = 50, 3
		for second := int64(1); second <= seconds; second++ {
			s.Publish(topic, teststack.Numbers(0, perSecond)...)
			testcheck.Elapse(time.Second)
			s.WantDeliveries("t", "open", second*perSecond, 0, 0, 0)
			s.WantDeliveries("t", "missing", 0, 0, 0, second*perSecond)

			status := s.SubscriptionStatus("t", "closed")
			waiting := second - status.Outcomes["dead_lettered"]/perSecond
			if waiting < min(second, 19) || waiting > 21 || status.LastError == "" {
				t.Fatalf("after %d s, the messages of %d s wait, with the trouble %q", second, waiting, status.LastError)
			}
		}

		testcheck.Elapse(21 * time.Second)
		s.WantDeliveries("t", "closed", 0, 0, seconds*perSecond, 0)
		if got, want := fmt.Sprint(decisions(s)), fmt.Sprint("[", mode, " delivery deny ", seconds*perSecond, "]"); got != want {
			t.Errorf("the decisions are %s, want %s", got, want)
		}
	})
}

func TestDenialIsLoggedAtOnceAndRetriedByTheServersClock(t *testing.T) {
	t.Parallel()
	for _, offset := range []time.Duration{-time.Hour, 0, time.Hour} {
		var server testfault.Clock
		server.Set(offset)
		opts := teststack.WithPolicies(t, "deny")
		opts.Server = func(o *topicd.Options) { o.Clock = &server }
		opts.Consumer = func(o *consumer.Options) { o.CheckClock = true }
		teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
			topic := s.CreateSNSTopic("t", nil)
			s.StoreQueue("closed", denyDeliveries())
			s.SubscribeRaw(topic, "closed")
			s.Publish(topic, "m")

			testcheck.Elapse(19 * time.Second)
			if got := s.SubscriptionStatus("t", "closed").Outcomes["dropped"]; got != 0 {
				t.Errorf("offset %v: the message was dropped within 19 s", offset)
			}
			if opts.Log.Count("policy denies access") != 1 || opts.Log.Has("retrying") {
				t.Errorf("offset %v: want one line about the denial, got:\n%s", offset, opts.Log)
			}
			testcheck.Elapse(3 * time.Second)
			s.WantDeliveries("t", "closed", 0, 0, 0, 1)
		})
	}
}

func TestDeniedDeadLetterIsRetried(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
		topic := s.CreateSNSTopic("t", nil)
		s.StoreQueue("dead", denyDeliveries())
		s.SubscribeRaw(topic, "missing", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		s.Publish(topic, "dropped")
		testcheck.Elapse(15 * time.Second)
		s.Publish(topic, "kept")
		testcheck.Elapse(15 * time.Second)

		s.StoreQueue("dead", allowDeliveries())
		testcheck.Elapse(2 * time.Second)
		s.WantDeliveries("t", "missing", 0, 0, 1, 1)
	})
}

func TestDeniedDeadLetterDelaysNoDeliverableMessage(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(_ *testing.T, s *teststack.Stack, _ string) {
		topic := s.CreateSNSTopic("t", nil)
		s.StoreQueue("q", allowDeliveries())
		s.StoreQueue("dead", denyDeliveries())
		s.SubscribeRaw(topic, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))

		rejected := codec.Message{Body: []byte("too many attributes")}
		for _, name := range teststack.Numbers(10, 21) {
			rejected.Attributes = append(rejected.Attributes, codec.Attribute{Name: "a" + name, DataType: "String", Value: []byte("v")})
		}
		s.PublishMessages(topic, rejected, codec.Message{Body: []byte("good")})
		testcheck.Elapse(time.Second)
		s.WantDeliveries("t", "q", 1, 0, 0, 1)
	})
}

func TestUnsubscribeWaitsForDeniedMessagesOnlyIfTheyBecomeDeadLetters(t *testing.T) {
	t.Parallel()
	for deadLetterPolicy, want := range map[string]int{allowDeliveries(): 3, denyDeliveries(): 0} {
		inEnforcingModes(t, func(t *testing.T, s *teststack.Stack, _ string) {
			topic := s.CreateSNSTopic("t", nil)
			s.StoreQueue("closed", denyDeliveries())
			s.StoreQueue("dead", deadLetterPolicy)
			sub := s.SubscribeRaw(topic, "closed", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
			s.Publish(topic, "1", "2", "3")
			testcheck.Elapse(16 * time.Second)

			began := time.Now()
			s.WantSNS(snsAs(s, "ADMIN", "Unsubscribe", "SubscriptionArn", teststack.TopicARNPrefix+"t:"+sub.ID), "200")
			if waited := time.Since(began) > time.Second; waited != (want > 0) {
				t.Errorf("Unsubscribe took %v for %d dead letters", time.Since(began), want)
			}
			if got := receiveNow(s, "dead"); len(got) != want {
				t.Errorf("the dead-letter queue has %q, want %d messages", got, want)
			}
		})
	}
}

func TestNoRequestWaitsForADeniedSubscription(t *testing.T) {
	t.Parallel()
	inEnforcingModes(t, func(t *testing.T, s *teststack.Stack, _ string) {
		s.StoreQueue("closed", denyDeliveries())
		s.SubscribeRaw(s.CreateSNSTopic("deleted", nil), "closed")
		sub := s.SubscribeRaw(s.CreateSNSTopic("t", nil), "closed")
		testcheck.Elapse(time.Second)

		began := time.Now()
		publishAs(s, "ADMIN", "t", "200")
		publishAs(s, "ADMIN", "deleted", "200")
		s.WantAs("ADMIN", "ReceiveMessage", object{"QueueUrl": "closed"}, "200")
		s.WantAs("ADMIN", "PurgeQueue", object{"QueueUrl": "closed"}, "200")
		s.WantSNS(snsAs(s, "ADMIN", "Unsubscribe", "SubscriptionArn", teststack.TopicARNPrefix+"t:"+sub.ID), "200")
		s.WantSNS(snsAs(s, "ADMIN", "DeleteTopic", "TopicArn", teststack.TopicARNPrefix+"deleted"), "200")
		if took := time.Since(began); took >= 400*time.Millisecond {
			t.Errorf("the requests took %v", took)
		}
	})
}

func TestRequestsWaitAgainOnceThePolicyAllowsDeliveries(t *testing.T) {
	t.Parallel()
	for _, unsubscribes := range []bool{false, true} {
		inEnforcingModes(t, func(t *testing.T, s *teststack.Stack, _ string) {
			s.StoreQueue("q", denyDeliveries())
			sub := s.SubscribeRaw(s.CreateSNSTopic("t", nil), "q")
			publishAs(s, "ADMIN", "t", "200")
			testcheck.Elapse(1200 * time.Millisecond)

			s.StoreQueue("q", allowDeliveries())
			if unsubscribes {
				s.WantSNS(snsAs(s, "ADMIN", "Unsubscribe", "SubscriptionArn", teststack.TopicARNPrefix+"t:"+sub.ID), "200")
			}
			if got := receiveNow(s, "q"); len(got) != 1 {
				t.Errorf("unsubscribes=%v: received %v, want the message", unsubscribes, got)
			}
		})
	}
}

package topics_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

func withDeliveryBytes(bytes int64) teststack.Options {
	return teststack.Options{Log: new(testcheck.Log), Gateway: func(o *gateway.Options) { o.DeliveryBytes = bytes }}
}

// megabyte returns the bodies of a backlog of that size.
func megabyte() []string { return slices.Repeat([]string{strings.Repeat("x", 10_000)}, 100) }

func TestCacheCountsTheAttributesOfPublications(t *testing.T) {
	t.Parallel()
	const budget = 2 << 20
	teststack.Run(t, withDeliveryBytes(budget), func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		defer s.Control.ThrottleWrites("/local/q", time.Hour)()
		m := codec.Message{Body: []byte("!"), Attributes: []codec.Attribute{{Name: "a", DataType: "String", Value: []byte(strings.Repeat("x", 3000))}}}
		for n := 1; n <= 10; n++ {
			s.PublishMessages(topic, slices.Repeat([]codec.Message{m}, 100)...)
			testcheck.Elapse(100 * time.Millisecond)
			least := min(int64(n)*100*3000, budget/4)
			if used := s.SNS().DeliveryBytes(); used < least || used > budget {
				t.Fatalf("%d publications for a blocked queue count as %d bytes", n*100, used)
			}
		}
	})
}

func TestExpiryDoesNotHideTheTroubleOfABlockedQueue(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q", "MessageRetentionPeriod", "60")
		defer s.Control.ThrottleWrites("/local/q", time.Hour)()
		for n := range 120 {
			s.Publish(topic, "x")
			testcheck.Elapse(time.Second)
			if got := s.SubscriptionStatus("t", "q"); n > 15 && got.LastError == "" {
				t.Fatalf("there is no trouble after %d s, with the outcomes %v", n, got.Outcomes)
			}
		}
		testcheck.Elapse(2 * time.Minute)
		if got := s.SubscriptionStatus("t", "q"); got.Outcomes["expired"] != 120 || got.LastError != "" {
			t.Errorf("outcomes %v, trouble %q; want 120 expired and no trouble", got.Outcomes, got.LastError)
		}
	})
}

// blockSubscribers subscribes n queues that accept no writes, and the queue "fast".
func blockSubscribers(s *teststack.Stack, n int) (write func(...string), release func()) {
	topic := s.CreateSNSTopic("t", nil)
	for i := range n {
		s.CreateQueue(fmt.Sprint("slow/", i), nil)
		s.SubscribeRaw(topic, fmt.Sprint("slow/", i))
	}
	s.CreateQueue("fast", nil)
	s.SubscribeRaw(topic, "fast")
	return func(bodies ...string) { s.Publish(topic, bodies...) }, s.Control.ThrottleWrites("/local/slow", time.Hour)
}

func TestFewBlockedQueuesLeaveMemoryInASmallBudget(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, withDeliveryBytes(32<<20), func(_ *testing.T, s *teststack.Stack) {
		write, release := blockSubscribers(s, 20)
		defer release()
		write(megabyte()...)
		testcheck.Elapse(time.Second)
		write(megabyte()...)
		testcheck.Elapse(2 * time.Second)
		s.WantDeliveries("t", "fast", 200, 0, 0, 0)
	})
}

// After one slow write, a queue counts as slow like the failing ones.
func TestFailingQueuesLeaveMemoryForOneThatRecovers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, withDeliveryBytes(32<<20), func(_ *testing.T, s *teststack.Stack) {
		write, release := blockSubscribers(s, 80)
		defer release()
		write(megabyte()...)
		testcheck.Elapse(time.Minute)
		acknowledge := s.Control.HoldAcks("/local/fast")
		write("slow")
		testcheck.Elapse(2 * time.Second)
		acknowledge()
		write("prompt")
		testcheck.Elapse(100 * time.Millisecond)
		s.WantDeliveries("t", "fast", 102, 0, 0, 0)
	})
}

// The dead-letter queue was unreachable for so long that its check was omitted. That must not carry over to
// a brief failure an hour later.
func TestRetryChecksTheDeadLetterQueueAgainAfterAnOutage(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.CreateQueue("dead", nil)
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))
		retry := func(body string, wait time.Duration) (restore func()) {
			restore = s.RejectWriteSessions("dead")
			release := s.Control.ThrottleWrites("/local/q", time.Hour)
			s.Publish(topic, body)
			testcheck.Elapse(15 * time.Second)
			release()
			testcheck.Elapse(wait)
			return restore
		}
		retry("1", 2*time.Minute)()
		s.Publish(topic, "2")
		testcheck.Elapse(time.Hour)
		s.WantDrained("q", "1", "2")
		restore := retry("3", 30*time.Second)
		s.WantDrained("q")
		restore()
		testcheck.Elapse(15 * time.Second)
		s.WantDrained("q", "3")
	})
}

func TestTopicsCatchUpTogetherWithinTheBudget(t *testing.T) {
	testsize.Large(t)
	const budget, count = 8 << 20, 16
	p := withDeliveryBytes(budget)
	p.Server = func(o *topicd.Options) { o.Latency = 5 * time.Millisecond }
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		release := s.Control.ThrottleWrites("/local/slow", time.Hour)
		for _, n := range teststack.Numbers(0, count) {
			s.CreateQueue("slow/"+n, nil)
			topic := s.CreateSNSTopic(n, nil)
			s.SubscribeRaw(topic, "slow/"+n)
			s.Publish(topic, megabyte()...)
			testcheck.Elapse(time.Second)
		}
		testcheck.Elapse(2 * time.Minute)
		release()
		for range 4000 {
			testcheck.Elapse(5 * time.Millisecond)
			if used := s.SNS().DeliveryBytes(); used > budget {
				t.Fatalf("deliveries use %d bytes", used)
			}
		}
		for _, n := range teststack.Numbers(0, count) {
			s.WantDeliveries(n, "slow/"+n, 100, 0, 0, 0)
		}
	})
}

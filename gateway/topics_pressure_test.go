package gateway_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/topicd"
)

func withDeliveryBytes(bytes int64) parts {
	return parts{log: new(testcheck.Log), gateway: func(o *gateway.Options) { o.DeliveryBytes = bytes }}
}

// megabyte returns the bodies of a backlog of that size.
func megabyte() []string { return slices.Repeat([]string{strings.Repeat("x", 10_000)}, 100) }

func TestCacheCountsTheAttributesOfPublications(t *testing.T) {
	t.Parallel()
	const budget = 2 << 20
	inBubble(t, withDeliveryBytes(budget), func(t *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q")
		defer s.control.ThrottleWrites("/local/q", time.Hour)()
		m := codec.Message{Body: []byte("!"), Attributes: []codec.Attribute{{Name: "a", DataType: "String", Value: []byte(strings.Repeat("x", 3000))}}}
		for n := 1; n <= 10; n++ {
			s.writeTo(topic, slices.Repeat([]codec.Message{m}, 100)...)
			testcheck.Elapse(100 * time.Millisecond)
			least := min(int64(n)*100*3000, budget/4)
			if used := s.fanOuts().DeliveryBytes(); used < least || used > budget {
				t.Fatalf("%d publications for a blocked queue count as %d bytes", n*100, used)
			}
		}
	})
}

func TestExpiryDoesNotHideTheTroubleOfABlockedQueue(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q", "MessageRetentionPeriod", "60")
		defer s.control.ThrottleWrites("/local/q", time.Hour)()
		for n := range 120 {
			s.writeBodies(topic, "x")
			testcheck.Elapse(time.Second)
			if got := s.subscriptionStatus("t", "q"); n > 15 && got.Trouble == "" {
				t.Fatalf("there is no trouble after %d s, with the outcomes %v", n, got.Outcomes)
			}
		}
		testcheck.Elapse(2 * time.Minute)
		if got := s.subscriptionStatus("t", "q"); got.Outcomes["expired"] != 120 || got.Trouble != "" {
			t.Errorf("outcomes %v, trouble %q; want 120 expired and no trouble", got.Outcomes, got.Trouble)
		}
	})
}

// blockSubscribers subscribes n queues that accept no writes, and the queue "fast".
func (s *stack) blockSubscribers(n int) (write func(...string), release func()) {
	topic := s.fanOut("t", nil)
	for i := range n {
		s.create(fmt.Sprint("slow/", i), nil)
		s.subscribeRaw(topic, fmt.Sprint("slow/", i))
	}
	s.create("fast", nil)
	s.subscribeRaw(topic, "fast")
	return func(bodies ...string) { s.writeBodies(topic, bodies...) }, s.control.ThrottleWrites("/local/slow", time.Hour)
}

func TestFewBlockedQueuesLeaveMemoryInASmallBudget(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, withDeliveryBytes(32<<20), func(_ *testing.T, s *stack) {
		write, release := s.blockSubscribers(20)
		defer release()
		write(megabyte()...)
		testcheck.Elapse(time.Second)
		write(megabyte()...)
		testcheck.Elapse(2 * time.Second)
		s.wantOutcomes("t", "fast", 200, 0, 0, 0)
	})
}

// After one slow write, a queue counts as slow like the failing ones.
func TestFailingQueuesLeaveMemoryForOneThatRecovers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, withDeliveryBytes(32<<20), func(_ *testing.T, s *stack) {
		write, release := s.blockSubscribers(80)
		defer release()
		write(megabyte()...)
		testcheck.Elapse(time.Minute)
		acknowledge := s.control.HoldAcks("/local/fast")
		write("slow")
		testcheck.Elapse(2 * time.Second)
		acknowledge()
		write("prompt")
		testcheck.Elapse(100 * time.Millisecond)
		s.wantOutcomes("t", "fast", 102, 0, 0, 0)
	})
}

// The dead-letter queue was unreachable for so long that its check was omitted. That must not carry over to
// a brief failure an hour later.
func TestRetryChecksTheDeadLetterQueueAgainAfterAnOutage(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		s.create("q", nil)
		s.create("dead", nil)
		topic := s.fanOut("t", nil)
		s.subscribeRaw(topic, "q", "RedrivePolicy", deadLettersTo("dead"))
		retry := func(body string, wait time.Duration) (restore func()) {
			restore = s.rejectSessions("dead")
			release := s.control.ThrottleWrites("/local/q", time.Hour)
			s.writeBodies(topic, body)
			testcheck.Elapse(15 * time.Second)
			release()
			testcheck.Elapse(wait)
			return restore
		}
		retry("1", 2*time.Minute)()
		s.writeBodies(topic, "2")
		testcheck.Elapse(time.Hour)
		s.wantBodies("q", "1", "2")
		restore := retry("3", 30*time.Second)
		s.wantBodies("q")
		restore()
		testcheck.Elapse(15 * time.Second)
		s.wantBodies("q", "3")
	})
}

func TestTopicsCatchUpTogetherWithinTheBudget(t *testing.T) {
	testsize.Large(t)
	const budget, count = 8 << 20, 16
	p := withDeliveryBytes(budget)
	p.server = func(o *topicd.Options) { o.Latency = 5 * time.Millisecond }
	inBubble(t, p, func(t *testing.T, s *stack) {
		release := s.control.ThrottleWrites("/local/slow", time.Hour)
		for _, n := range numbers(0, count) {
			s.create("slow/"+n, nil)
			topic := s.fanOut(n, nil)
			s.subscribeRaw(topic, "slow/"+n)
			s.writeBodies(topic, megabyte()...)
			testcheck.Elapse(time.Second)
		}
		testcheck.Elapse(2 * time.Minute)
		release()
		for range 4000 {
			testcheck.Elapse(5 * time.Millisecond)
			if used := s.fanOuts().DeliveryBytes(); used > budget {
				t.Fatalf("deliveries use %d bytes", used)
			}
		}
		for _, n := range numbers(0, count) {
			s.wantOutcomes(n, "slow/"+n, 100, 0, 0, 0)
		}
	})
}

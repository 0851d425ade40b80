package topics_test

import (
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// allocations counts the allocations of the whole process during f, so the test must not be parallel.
func allocations(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.Mallocs - before.Mallocs
}

func TestCostOfADeletionIgnoresOtherTopics(t *testing.T) {
	type cost struct{ unsubscribe, deleteTopic uint64 }
	costs := make(map[int]cost)
	for _, others := range []int{1, 150} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			for _, n := range teststack.Numbers(0, others) {
				s.SubscribeRaw(s.CreateSNSTopic("other"+n, nil), "q")
			}
			least := cost{^uint64(0), ^uint64(0)} // The minimum leaves out periodic work.
			for range 5 {
				sub := s.SubscribeRaw(s.CreateSNSTopic("t", nil), "q")
				testcheck.Elapse(1100 * time.Millisecond)
				least.unsubscribe = min(least.unsubscribe, allocations(func() {
					testcheck.Must(t, s.SNS().Unsubscribe(t.Context(), "t", sub.ID))
					testcheck.Elapse(30 * time.Millisecond)
				}))
				least.deleteTopic = min(least.deleteTopic, allocations(func() {
					testcheck.Must(t, s.SNS().DeleteTopic(t.Context(), "t"))
					testcheck.Elapse(30 * time.Millisecond)
				}))
			}
			costs[others] = least
		})
	}
	if few, many := costs[1], costs[150]; many.unsubscribe > few.unsubscribe+150 || many.deleteTopic > few.deleteTopic+150 {
		t.Errorf("the allocations are %+v beside one topic, and %+v beside 150", few, many)
	}
}

// With 40 sessions, subscribed topics may keep 30.
func withFortySessions(remote bool) teststack.Options {
	return teststack.Options{Remote: remote, Server: func(o *topicd.Options) { o.Sessions = 40 }}
}

func subscribeOutcome(s *teststack.Stack, topic, queue string) string {
	return s.DoSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams(topic, queue)...)).Outcome()
}

func TestSubscribeLeavesSessionsForSends(t *testing.T) {
	t.Parallel()
	s := teststack.New(t, withFortySessions(true))
	url := s.CreateQueue("q", nil)
	s.CreateSNSTopic("wide", teststack.Attributes{"YdbMinActivePartitions": "7"}) // 15 sessions
	s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("wide", "q")...), "200")

	var accepted atomic.Int64
	var calls sync.WaitGroup
	for _, n := range teststack.Numbers(0, 12) {
		s.CreateSNSTopic("t"+n, nil) // 3 sessions
	}
	for _, n := range teststack.Numbers(0, 12) {
		calls.Go(func() {
			got := subscribeOutcome(s, "t"+n, "q")
			if strings.HasPrefix(got, "200") {
				accepted.Add(1)
			} else if !strings.Contains(got, "SubscriptionLimitExceeded") || !strings.Contains(got, "topicd.limits.sessions") {
				t.Errorf("Subscribe: %s", got)
			}
		})
	}
	calls.Wait()
	if got := accepted.Load(); got != 5 {
		t.Errorf("%d small topics were subscribed, want 5", got)
	}

	s.Declare(teststack.Declarations{Topics: []declared.Topic{{Name: "declared", Subscriptions: []declared.Subscription{{Queue: "q"}}}}})
	s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("wide", "q")...), "200")
	s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("wide", "another")...), "200")
	s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "m"})

	s.CreateSNSTopic("late", nil)
	s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("late", "q")...), "403")
	testcheck.Must(t, s.SNS().DeleteTopic(t.Context(), "wide"))
	s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("late", "q")...), "200")
}

func TestSubscribeCountsThePartitionsOfAnExistingTopic(t *testing.T) {
	t.Parallel()
	s := teststack.New(t, withFortySessions(true))
	s.CreateQueue("q", nil)
	for _, c := range []struct{ name, want string }{{"first", "200"}, {"second", "403"}} {
		s.CreateYDBTopic("/local/"+c.name, 8) // 17 sessions
		s.CreateSNSTopic(c.name, teststack.Attributes{"YdbTopic": c.name})
		s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams(c.name, "q")...), c.want)
	}
}

func TestSessionLimitDoesNotApplyInProcess(t *testing.T) {
	t.Parallel()
	teststack.Run(t, withFortySessions(false), func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.CreateSNSTopic("wide", teststack.Attributes{"YdbMinActivePartitions": "21"})
		s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("wide", "q")...), "200")
		s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"wide", "Message", "m")
		testcheck.Elapse(time.Second)
		s.WantDeliveries("wide", "q", 1, 0, 0, 0)
	})
}

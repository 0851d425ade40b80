package operations_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const roundTrip = 20 * time.Millisecond

// distant returns the options of a gateway that has yet to apply a file, and whose topic server is a round trip away.
func distant(file teststack.Declarations) teststack.Options {
	opts := awaiting(file)
	opts.Server = func(o *topicd.Options) { o.Latency = roundTrip }
	return opts
}

func roundTripsOf(work func()) int {
	began := time.Now()
	work()
	return int(time.Since(began) / roundTrip)
}

// servicesFile declares a queue and a dead-letter queue for each service, and spreads their subscriptions over SNS topics.
func servicesFile(services, topics int) (file teststack.Declarations) {
	for i := range topics {
		file.Topics = append(file.Topics, declared.Topic{Name: fmt.Sprint("events", i)})
	}
	for i := range services {
		name, dead := fmt.Sprint("service", i), fmt.Sprint("dead", i)
		file.Queues = append(file.Queues,
			declare.Queue{Name: name, Attributes: teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy(dead, 1)}},
			declare.Queue{Name: dead})
		topic := &file.Topics[i%topics]
		topic.Subscriptions = append(topic.Subscriptions, declared.Subscription{Queue: name})
	}
	return file
}

func wantApplied(s *teststack.Stack, file teststack.Declarations) {
	s.T.Helper()
	for _, q := range file.Queues {
		s.WantStoredAttribute(q.Name, "RedrivePolicy", q.Attributes["RedrivePolicy"])
	}
	for _, topic := range file.Topics {
		for _, sub := range topic.Subscriptions {
			if _, _, exists := s.Catalog.SNS().Cached(entry.Subscription(topic.Name, sub.Queue)); !exists {
				s.T.Errorf("%s is not subscribed to %s", sub.Queue, topic.Name)
			}
		}
	}
}

// createServices creates what servicesFile declares, with 16 API clients.
func createServices(s *teststack.Stack, services, topics int) {
	each := func(n int, call func(i int)) {
		var clients errgroup.Group
		clients.SetLimit(16)
		for i := range n {
			clients.Go(func() error {
				call(i)
				return nil
			})
		}
		testcheck.Must(s.T, clients.Wait())
	}

	each(services, func(i int) { s.CreateQueue(fmt.Sprint("dead", i), nil) })
	each(services, func(i int) { s.CreateQueue(fmt.Sprint("service", i), teststack.RedriveTo(fmt.Sprint("dead", i))) })
	each(topics, func(i int) { s.CallSNS("CreateTopic", teststack.CreateTopicParams(fmt.Sprint("events", i))...) })
	each(services, func(i int) {
		s.CallSNS("Subscribe", teststack.SubscribeParams(fmt.Sprint("events", i%topics), fmt.Sprint("service", i))...)
	})
}

func TestDeclarationsKeepUpWithSixteenClients(t *testing.T) {
	t.Parallel()
	const services = 32
	for _, topics := range []int{1, 16} {
		var clients int
		teststack.Run(t, distant(teststack.Declarations{}), func(_ *testing.T, s *teststack.Stack) {
			s.CreateQueue("other", nil)
			clients = roundTripsOf(func() { createServices(s, services, topics) })
		})

		file := servicesFile(services, topics)
		teststack.Run(t, distant(file), func(t *testing.T, s *teststack.Stack) {
			s.CreateQueue("other", nil)
			first := roundTripsOf(func() { s.Declare(file) })
			wantApplied(s, file)
			again := roundTripsOf(func() { s.Declare(file) })

			t.Logf("%d SNS topics: %d round trips at first, %d again, and %d with clients", topics, first, again, clients)
			if first > 2*clients || again > 15 {
				t.Errorf("want at most %d at first, and 15 again", 2*clients)
			}
		})
	}
}

func TestChangedAccessPoliciesAreSetConcurrently(t *testing.T) {
	t.Parallel()
	policy := teststack.Policy(teststack.GrantToTopic("events"))
	file := queuesFile("refused")
	for i := range 16 {
		file.Queues = append(file.Queues, declare.Queue{Name: fmt.Sprint("q", i), Attributes: teststack.Attributes{"Policy": policy}})
	}

	opts := distant(file)
	opts.Gateway = func(o *gateway.Options) {
		announce(file)(o)
		teststack.EnforcePolicies(o)
	}
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		for _, q := range file.Queues[1:] {
			s.StoreQueue(q.Name)
		}
		refuseQueue(s, "refused")

		var declaring sync.WaitGroup
		defer declaring.Wait()
		declaring.Go(func() { failToDeclare(s, file) })
		testcheck.Elapse(5 * roundTrip)
		for _, q := range file.Queues[1:] {
			if s.Server.Declarer().PolicyPending(q.Name) {
				t.Errorf("the policy of %s is pending after five round trips", q.Name)
			}
		}
	})
}

func TestQueuesOfOneYDBTopicAreDeclaredInOrder(t *testing.T) {
	t.Parallel()
	file := queuesFile("shared@first", "shared@second", "other")
	teststack.Run(t, distant(file), func(t *testing.T, s *teststack.Stack) {
		testcheck.Must(t, declareAround(s, file, "CreateTopic", "/local/shared", func() {
			testcheck.Elapse(time.Second)
			if s.Catalog.Has("shared@second") || !s.Catalog.Has("other") {
				t.Errorf("while the first queue is being created, the queues are %q", s.QueueNames())
			}
		}))
		s.WantConsumers("/local/shared", "first", "second")
	})
}

func TestLaterOfTwoConflictingSubscriptionsIsRejected(t *testing.T) {
	t.Parallel()
	deadLetters := func(queue string) teststack.Attributes {
		return teststack.Attributes{"RedrivePolicy": teststack.SubscriptionRedrivePolicy(queue)}
	}
	for name, subscriptions := range map[string][]declared.Subscription{
		"queues":             {{Queue: "shared@b"}, {Queue: "shared@a"}},
		"dead-letter queues": {{Queue: "y", Attributes: deadLetters("shared@b")}, {Queue: "x", Attributes: deadLetters("shared@a")}},
	} {
		file := queuesFile("shared@a", "shared@b", "x", "y")
		file.Topics = []declared.Topic{{Name: "events", Subscriptions: subscriptions}}
		teststack.Run(t, distant(file), func(t *testing.T, s *teststack.Stack) {
			err := s.TryDeclare(file)
			_, _, firstExists := s.Catalog.SNS().Cached(entry.Subscription("events", subscriptions[0].Queue))
			if !firstExists || !strings.Contains(fmt.Sprint(err), "the queues shared@a and shared@b share") {
				t.Errorf("%s: got %v, and the first subscription exists: %v", name, err, firstExists)
			}
		})
	}
}

func TestLaterSubscriptionOfALoopIsRejected(t *testing.T) {
	t.Parallel()
	file := queuesFile("a", "b")
	file.Topics = []declared.Topic{
		{Name: "first", Attributes: teststack.Attributes{"YdbTopic": "a"}, Subscriptions: []declared.Subscription{{Queue: "b"}}},
		{Name: "second", Attributes: teststack.Attributes{"YdbTopic": "b"}, Subscriptions: []declared.Subscription{{Queue: "a"}}},
	}
	teststack.Run(t, distant(file), func(t *testing.T, s *teststack.Stack) {
		err := declareAround(s, file, "AlterTopic", "/local/a", func() {})
		if wrong, ok := errors.AsType[*declared.Error](err); !ok || wrong.Topic != "second" {
			t.Errorf("got %v, want an error in the second topic", err)
		}
	})
}

// A topic without its subscriptions would drop messages after five minutes.
func TestFailingTopicHoldsUpNoSubscriptionOfAnother(t *testing.T) {
	t.Parallel()
	file := servicesFile(2, 2)
	teststack.Run(t, distant(file), func(_ *testing.T, s *teststack.Stack) {
		broken := file
		broken.Topics = append([]declared.Topic{{Name: "broken", Attributes: teststack.Attributes{"YdbTopic": "absent"}}}, file.Topics...)
		failToDeclare(s, broken)
		wantApplied(s, file)
	})
}

func TestDeclarationsGoOneAtATimeWithinASchemaQuota(t *testing.T) {
	t.Parallel()
	file := servicesFile(20, 2)
	teststack.Run(t, distant(file), func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("other", nil)
		s.Control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 30, Per: time.Minute}}})
		before := s.Control.SchemaOperations()

		var early atomic.Int64 // the queues that are complete before the quota grants another operation
		time.AfterFunc(2*time.Second, func() {
			for _, q := range file.Queues {
				if stored, _ := s.Catalog.Cached(q.Name); stored.TopicCreated != "" {
					early.Add(1)
				}
			}
		})

		// After a minute, the catalog's scan completes the queues that the concurrent attempt has only begun. It shares the
		// quota, so a declaration can run out of time. The server then makes another attempt.
		began := time.Now()
		var err error
		testcheck.Eventually(t, 2*time.Minute, "an attempt stays within the quota", func() bool {
			err = s.TryDeclare(file)
			return !ydb.OverSchemaQuota(err)
		})
		testcheck.Must(t, err)

		wantApplied(s, file)

		// One at a time from the start, the figures are 114 s, 138 calls including the rejected ones, and 15 queues.
		took, calls := time.Since(began), s.Control.SchemaOperations()-before
		if took > 2*time.Minute || calls > 150 || early.Load() < 14 {
			t.Errorf("the declarations took %v and %d schema operations, and completed %d queues at once", took, calls, early.Load())
		}
	})
}

func TestOutageCostsTheDeclarationsOneTimeout(t *testing.T) {
	t.Parallel()
	file := servicesFile(40, 1)
	teststack.Run(t, distant(file), func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("other", nil)
		mend := s.Control.Intercept(teststack.FailCalls("CreateTopic", ""))

		began := time.Now()
		err := s.TryDeclare(file)
		if took := time.Since(began); took > requestTimeout || !strings.HasPrefix(fmt.Sprint(err), "declaring queue service0:") {
			t.Errorf("got %v after %v, want a temporary error of the first queue after %v", err, took, requestTimeout)
		}

		mend()
		s.Declare(file)
		wantApplied(s, file)
	})
}

func TestGatewaysDeclareTheSameFileTogether(t *testing.T) {
	t.Parallel()
	file := servicesFile(12, 3)
	synctest.Test(t, func(t *testing.T) {
		opts := awaiting(file)
		opts.SharedServer = testserver.Start(t, topicd.Options{Latency: roundTrip})
		gateways := []*teststack.Stack{teststack.New(t, opts), teststack.New(t, opts), teststack.New(t, opts)}

		var declaring errgroup.Group
		for _, s := range gateways {
			declaring.Go(func() error { return s.TryDeclare(file) })
		}
		testcheck.Must(t, declaring.Wait())

		for _, s := range gateways {
			wantApplied(s, file)
		}
	})
}

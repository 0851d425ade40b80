package topics_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// link is one way to let the SNS topic "from" deliver to the queue "to".
type link struct {
	// prepare returns the request that makes the link.
	prepare func(s *teststack.Stack, from, to string) *http.Request
	exists  func(s *teststack.Stack, from, to string) bool
}

func subscriptionLink() link {
	return link{
		prepare: func(s *teststack.Stack, from, to string) *http.Request {
			return s.SNSRequest("Subscribe", teststack.SubscribeParams(from, to)...)
		},
		exists: func(s *teststack.Stack, from, to string) bool {
			_, _, exists := s.Catalog.SNS().Cached(entry.Subscription(from, to))
			return exists
		},
	}
}

// redriveLink replaces the dead-letter queue "previous", which may be empty. A rejected call must keep that queue.
func redriveLink(previous string) link {
	before := ""
	if previous != "" {
		before = teststack.SubscriptionRedrivePolicy(previous)
	}
	return link{
		prepare: func(s *teststack.Stack, from, to string) *http.Request {
			arn := s.CallSNS("Subscribe", teststack.SubscribeParams(from, "missing", "RedrivePolicy", before)...).Text("SubscriptionArn")
			return setRedrivePolicy(s, arn, to)
		},
		exists: func(s *teststack.Stack, from, to string) bool {
			policy := s.CatalogEntry(entry.Subscription(from, "missing")).Attributes["RedrivePolicy"]
			exists := policy == teststack.SubscriptionRedrivePolicy(to)
			if !exists && policy != before {
				s.T.Errorf("%s has the RedrivePolicy %q after a rejected change, want %q", from, policy, before)
			}
			return exists
		},
	}
}

func setRedrivePolicy(s *teststack.Stack, arn, queue string) *http.Request {
	policy := teststack.SubscriptionRedrivePolicy(queue)
	return s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", policy)
}

// createRepublished creates queues, each with an SNS topic that publishes its messages.
func createRepublished(s *teststack.Stack, names ...string) {
	for _, name := range names {
		s.CreateQueue(name, nil)
		s.CallSNS("CreateTopic", teststack.CreateTopicParams(name, "YdbTopic", name)...)
	}
}

// A known limit: if one of the gateways crashes or loses YDB during its call, the loop can stay until an operator
// deletes a subscription.
func TestConcurrentCallsThroughTwoGatewaysLeaveNoLoop(t *testing.T) {
	t.Parallel()
	for name, links := range map[string][2]link{
		"two subscriptions":           {subscriptionLink(), subscriptionLink()},
		"a subscription and a policy": {subscriptionLink(), redriveLink("")},
		"two policies":                {redriveLink("dead"), redriveLink("")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency}, "a", "b")
				a, b := f.All[0].Stack, f.All[1].Stack
				for round := range 5 {
					x, y := fmt.Sprint("x", round), fmt.Sprint("y", round)
					createRepublished(a, x, y)
					there := links[0].prepare(a, x, y)
					back := links[1].prepare(b, y, x)

					var succeeded [2]bool
					var both sync.WaitGroup
					both.Go(func() { succeeded[0] = a.DoSNS(there).Outcome() == "200" })
					testcheck.Sleep(time.Duration(round) * latency)
					both.Go(func() { succeeded[1] = b.DoSNS(back).Outcome() == "200" })
					both.Wait()

					testcheck.Must(t, a.Catalog.SNS().CatchUp(t.Context()))
					stored := [2]bool{links[0].exists(a, x, y), links[1].exists(a, y, x)}
					if stored == [2]bool{true, true} || stored != succeeded {
						t.Errorf("round %d: succeeded %v, stored %v; want the same, and at most one link", round, succeeded, stored)
					}
				}
			})
		})
	}
}

func TestCallsWhoseClientsDisconnectLeaveNoLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: latency}, "a", "b")
		a := f.All[0].Stack
		for round := range 8 {
			names := []string{fmt.Sprint("x", round), fmt.Sprint("y", round)}
			createRepublished(a, names...)

			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(round+1)*latency)
			var both sync.WaitGroup
			for i, m := range f.All {
				both.Go(func() { _, _, _ = m.SNS().Subscribe(ctx, names[i], names[1-i], nil) }) // Any outcome is possible.
			}
			both.Wait()
			cancel()

			_, there := a.Catalog.SNS().Get(t.Context(), entry.Subscription(names[0], names[1]))
			_, back := a.Catalog.SNS().Get(t.Context(), entry.Subscription(names[1], names[0]))
			if there == nil && back == nil {
				t.Errorf("both subscriptions exist after a disconnect at %d round trips", round+1)
			}
		}
	})
}

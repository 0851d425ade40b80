package operations_test

import (
	"slices"
	"strings"
	"testing"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// longName is the name of the queue q with the default consumer.
const longName = "q@ydb-sqs-consumer"

// subscribing declares the queue q, and subscribes it to the SNS topic t by the given name.
func subscribing(name string, attributes teststack.Attributes) teststack.Declarations {
	file := teststack.DeclaredSubscription("t", attributes)
	file.Topics[0].Subscriptions[0].Queue = name
	return file
}

func subscribe(s *teststack.Stack, queue string) (arn string) {
	return s.CallSNS("Subscribe", teststack.SubscribeParams("t", queue)...).Text("SubscriptionArn")
}

func subscriptionARNs(s *teststack.Stack) []string {
	return s.CallSNS("ListSubscriptions").Texts["SubscriptionArn"]
}

func wantSubscriptions(s *teststack.Stack, want ...string) {
	s.T.Helper()
	if got := subscriptionARNs(s); !slices.Equal(got, want) {
		s.T.Errorf("got the subscriptions %v, want %v", got, want)
	}
}

func TestBothNamesOfAQueueAreOneSubscription(t *testing.T) {
	t.Parallel()
	testcheck.InBothOrders(t, []string{"q", longName}, func(t *testing.T, names []string) {
		teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
			s.Declare(subscribing(names[0], nil))
			first := subscriptionARNs(s)[0]

			wantSubscriptions(s, subscribe(s, "q"))
			wantSubscriptions(s, subscribe(s, longName))
			s.Declare(subscribing(names[1], teststack.Attributes{"RawMessageDelivery": "true"}))
			wantSubscriptions(s, first)

			s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"t", "Message", "once")
			s.WantDrained("q", "once")
		})
	})
}

func TestSubscribeUsesTheNameOfAPendingDeclaration(t *testing.T) {
	t.Parallel()
	file := subscribing(longName, nil)
	teststack.Run(t, awaiting(file), func(t *testing.T, s *teststack.Stack) {
		s.StoreQueue("q")
		topic := s.CreateSNSTopic("t", nil)
		subscribe(s, "q")
		subscribe(s, "r")

		// A declaration that has not seen the subscription creates it by its own name.
		_, created, err := s.SNS().Subscribe(t.Context(), topic.Name, longName, nil)
		if got := subscriptionARNs(s); err != nil || created || len(got) != 2 {
			t.Errorf("got the subscriptions %v and the error %v, want one each of q and r", got, err)
		}
	})
}

func TestSubscribeFindsASubscriptionThatItsGatewayHasNotRead(t *testing.T) {
	t.Parallel()
	teststack.RunFleet(t, func(_ *testing.T, f *teststack.Fleet) {
		declaring, lagging := f.All[0], f.All[1]
		declaring.CallSNS("CreateTopic", "Name", "t")
		thaw := lagging.FreezeCatalog(func() {})
		declaring.Declare(subscribing(longName, nil))

		request := startRequest(lagging.Stack, lagging.SNSRequest("Subscribe", teststack.SubscribeParams("t", "q")...))
		thaw()
		request.want(200, subscriptionARNs(declaring.Stack)[0])
		wantSubscriptions(lagging.Stack, subscribe(lagging.Stack, "q"))
	})
}

func TestPendingTopicIsCompleteWithTheOtherNameOfItsQueue(t *testing.T) {
	t.Parallel()
	testcheck.InBothOrders(t, []string{"q", longName}, func(t *testing.T, names []string) {
		teststack.Run(t, awaiting(subscribing(names[0], nil)), func(_ *testing.T, s *teststack.Stack) {
			s.StoreQueue("q")
			s.SubscribeRaw(s.CreateSNSTopic("t", nil), names[1])
			s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"t", "Message", "m")
		})
	})
}

func TestExistingSubscriptionsOfBothNamesStayApart(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")
		s.SubscribeRaw(topic, longName)
		before := subscriptionARNs(s)

		s.Declare(subscribing(longName, teststack.Attributes{"RawMessageDelivery": "false"}))
		wantSubscriptions(s, before...)
		for i, want := range []string{"true", "false"} {
			request := s.SNSRequest("GetSubscriptionAttributes", "SubscriptionArn", before[i])
			startRequest(s, request).want(200, "<key>RawMessageDelivery</key><value>"+want)
		}
		if got := subscribe(s, "q"); got != before[0] {
			t.Errorf("Subscribe returned %s, want %s", got, before[0])
		}
	})
}

func TestReviewFindsASubscriptionByTheOtherNameOfItsQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const filter = `{"status":["paid"]}`
		s.Declare(subscribing(longName, teststack.Attributes{"FilterPolicy": filter, "FilterPolicyScope": "MessageBody"}))

		warnings := s.ReviewDeclarations(subscribing("q", teststack.Attributes{"FilterPolicy": filter}), "off")
		if len(warnings) != 1 || !strings.Contains(warnings[0], "FilterPolicyScope: MessageBody") {
			t.Errorf("got the warnings %q, want one about the stored scope", warnings)
		}
	})
}

func TestReviewComparesEachSubscriptionWithItsOwnStoredState(t *testing.T) {
	t.Parallel()
	const (
		flatFilter   = `{"status":["paid"]}`
		nestedFilter = `{"order":{"status":["paid"]}}` // It is valid only for the message body.
	)
	subscriptions := []declared.Subscription{
		{Queue: "unchanged", Attributes: teststack.Attributes{"FilterPolicy": flatFilter}},
		{Queue: "conflicting", Attributes: teststack.Attributes{"FilterPolicyScope": "MessageAttributes"}},
		{Queue: "rescoped", Attributes: teststack.Attributes{"FilterPolicy": flatFilter}},
		{Queue: "new", Attributes: teststack.Attributes{"FilterPolicy": flatFilter}},
	}

	testcheck.InBothOrders(t, subscriptions, func(t *testing.T, subscriptions []declared.Subscription) {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			topic := s.CreateSNSTopic("t", nil)
			s.SubscribeRaw(topic, "unchanged", "FilterPolicy", flatFilter)
			s.SubscribeRaw(topic, "conflicting", "FilterPolicy", nestedFilter, "FilterPolicyScope", "MessageBody")
			s.SubscribeRaw(topic, "rescoped", "FilterPolicy", flatFilter, "FilterPolicyScope", "MessageBody")

			file := queuesFile("unchanged", "conflicting", "rescoped", "new")
			file.Topics = []declared.Topic{{Name: "t", Subscriptions: subscriptions}}
			warnings := s.ReviewDeclarations(file, "off")

			want := []string{
				"queue rescoped to SNS topic t to the message attributes",
				"queue conflicting to SNS topic t " + conflictWarning,
			}
			if !slices.EqualFunc(warnings, want, strings.Contains) {
				t.Errorf("got the warnings %q, want %q", warnings, want)
			}
		})
	})
}

// As one subscription, the second declaration would replace the first one's filter, and its messages would be lost.
func TestDeclarationsOfBothNamesStayApart(t *testing.T) {
	t.Parallel()
	testcheck.InBothOrders(t, []string{"q", longName}, func(t *testing.T, names []string) {
		filter := func(kind string) teststack.Attributes {
			return teststack.Attributes{"FilterPolicy": `{"kind":["` + kind + `"]}`, "FilterPolicyScope": "MessageBody", "RawMessageDelivery": "true"}
		}
		file := subscribing(names[0], filter("a"))
		file.Topics[0].Subscriptions = append(file.Topics[0].Subscriptions, declared.Subscription{Queue: names[1], Attributes: filter("b")})

		teststack.Run(t, awaiting(file), func(_ *testing.T, s *teststack.Stack) {
			s.StoreQueue("q")
			s.SubscribeRaw(s.CreateSNSTopic("t", nil), names[0])
			s.WantSNS(s.SNSRequest("Publish", "TopicArn", teststack.TopicARNPrefix+"t", "Message", "early"), "503")

			s.Declare(file)
			for _, body := range []string{`{"kind":"a"}`, `{"kind":"b"}`} {
				s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"t", "Message", body)
				s.WantDrained("q", body)
			}
		})
	})
}

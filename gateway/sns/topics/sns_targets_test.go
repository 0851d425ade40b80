package topics_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestSubscriptionsCannotFormALoop(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		for _, name := range []string{"a", "b", "c"} {
			s.CreateQueue(name, nil)
			s.CallSNS("CreateTopic", teststack.CreateTopicParams(name, "YdbTopic", name)...)
		}
		first := s.CallSNS("Subscribe", teststack.SubscribeParams("a", "b")...).Text("SubscriptionArn")
		s.CallSNS("Subscribe", teststack.SubscribeParams("b", "missing", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("c"))...)
		s.CallSNS("Subscribe", teststack.SubscribeParams("a", "c")...) // two paths to one queue are no loop
		const loop = "400 InvalidParameter Invalid parameter: the messages of queue %s are published to this topic"
		for _, c := range []struct {
			request *http.Request
			queue   string
		}{
			{s.SNSRequest("Subscribe", teststack.SubscribeParams("a", "a@other")...), "a@other"},
			{s.SNSRequest("Subscribe", teststack.SubscribeParams("b", "a")...), "a"},
			{s.SNSRequest("Subscribe", teststack.SubscribeParams("c", "b")...), "b"},
			{s.SNSRequest("Subscribe", teststack.SubscribeParams("c", "missing", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("c"))...), "c"},
			{s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", first, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy("a")), "a"},
		} {
			s.WantSNS(c.request, fmt.Sprintf(loop, c.queue))
		}
	})
}

func TestConcurrentSubscriptionsCannotFormALoop(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"a", "b"} {
			s.CreateQueue(name, nil)
			s.CreateSNSTopic(name, teststack.Attributes{"YdbTopic": name})
		}
		var ab, ba error
		var both sync.WaitGroup
		both.Go(func() { _, _, ab = s.SNS().Subscribe(t.Context(), "a", "b", nil) })
		both.Go(func() { _, _, ba = s.SNS().Subscribe(t.Context(), "b", "a", nil) })
		both.Wait()
		if (ab == nil) == (ba == nil) {
			t.Errorf("got %v and %v, want one error", ab, ba)
		}
	})
}

func TestTargetsOfATopicCannotShareAYdbTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...)
		first := s.CallSNS("Subscribe", teststack.SubscribeParams("t", "m", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead"))...).Text("SubscriptionArn")
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", "n", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("dead@ydb-sqs-consumer"))...) // the same queue
		redrive := func(queue string) *http.Request {
			return s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", first, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy(queue))
		}
		for queues, request := range map[string]*http.Request{
			"m@two and m":       s.SNSRequest("Subscribe", teststack.SubscribeParams("t", "m@two")...),
			"dead@two and dead": s.SNSRequest("Subscribe", teststack.SubscribeParams("t", "dead@two")...),
			"x and x@dead":      s.SNSRequest("Subscribe", teststack.SubscribeParams("t", "x", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("x@dead"))...),
			"m@dead and m":      s.SNSRequest("Subscribe", teststack.SubscribeParams("t", "x", "RedrivePolicy", teststack.SubscriptionRedrivePolicy("m@dead"))...),
			"n@dead and n":      redrive("n@dead"),
		} {
			s.WantSNS(request, "400 InvalidParameter Invalid parameter: the queues "+queues+" share a YDB topic")
		}
		s.CreateQueue("m", nil)
		s.CreateQueue("m@two", nil)
		declare := func(topic string) error {
			return s.Server.Declarer().DeclareAll(t.Context(), nil, []declared.Topic{{Name: topic, Subscriptions: []declared.Subscription{{Queue: "m@two"}}}})
		}
		if bad, ok := errors.AsType[*declared.Error](declare("t")); !ok || !strings.Contains(bad.Error(), "share a YDB topic") {
			t.Errorf("declaring the subscription: %v", bad)
		}
		testcheck.Must(t, declare("other"))

		var both sync.WaitGroup
		for _, queue := range []string{"race", "race@two"} {
			both.Go(func() { s.DoSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("t", queue)...)) })
		}
		both.Wait()
		if got := s.CallSNS("ListSubscriptions").Text("Endpoint"); strings.Count(got, "race") > 1 {
			t.Errorf("both concurrent calls have subscribed: %s", got)
		}
	})
}

func TestDeadLetterQueueNeedsAPossibleName(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...)
		arn := s.CallSNS("Subscribe", teststack.SubscribeParams("t", "q")...).Text("SubscriptionArn")
		for _, name := range []string{"sqsgate/catalog", "sqsgate/sns/t", "q@sqsgate-sns-1"} {
			want := "400 InvalidParameter Invalid parameter: RedrivePolicy: no queue can have the name " + name
			s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("t", "other", "RedrivePolicy", teststack.SubscriptionRedrivePolicy(name))...), want)
			s.WantSNS(s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy(name)), want)
		}
	})
}

func TestChangefeedCannotBeSubscribedButADeclarationStarts(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		const feed = "orders/feed"
		s.AddChangefeed("/local/" + feed)
		s.CreateQueue(feed, nil)
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...)

		const invalid, reason = "400 InvalidParameter Invalid parameter: ", "Endpoint Reason: orders/feed is a changefeed"
		s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("t", feed)...), invalid+reason)
		s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("t", "q", "RedrivePolicy", teststack.SubscriptionRedrivePolicy(feed))...), invalid+"Attributes Reason: "+reason)

		d := teststack.DeclaredSubscription("t", teststack.Attributes{"RedrivePolicy": teststack.SubscriptionRedrivePolicy(feed)})
		d.Topics[0].Subscriptions = append(d.Topics[0].Subscriptions, declared.Subscription{Queue: feed})
		if got := s.ReviewDeclarations(d, "off"); len(got) != 2 {
			t.Errorf("the review warns of %q", got)
		}

		s.Declare(d)
		for _, effect := range []string{"delivers nothing", "cannot use its dead-letter queue"} {
			if got := log.Lines("cannot be written", effect, "a changefeed"); len(got) != 1 {
				t.Errorf("the warnings with %q are %q", effect, got)
			}
		}
	})
}

func TestChangefeedIsRecognizedBeforeItsFirstUse(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log, Catalog: teststack.AutoCreateConsumers}, func(t *testing.T, s *teststack.Stack) {
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...)
		for _, feed := range []string{"orders/feed", "users/feed", "items/feed"} {
			s.AddChangefeed("/local/" + feed)
		}

		s.WantSNS(s.SNSRequest("Subscribe", teststack.SubscribeParams("t", "orders/feed@billing")...), "400 InvalidParameter")
		arn := s.CallSNS("Subscribe", teststack.SubscribeParams("t", "team/later")...).Text("SubscriptionArn")
		policy := []string{"SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy("items/feed@billing")}
		s.WantSNS(s.SNSRequest("SetSubscriptionAttributes", policy...), "400 InvalidParameter")
		if stored := s.CatalogEntry(entry.Subscription("t", "team/later")).Attributes["RedrivePolicy"]; stored != "" {
			t.Errorf("the rejected policy is stored: %s", stored)
		}
		s.WantConsumers("/local/orders/feed", teststack.DefaultConsumer)
		s.WantConsumers("/local/items/feed", teststack.DefaultConsumer)

		s.Declare(teststack.Declarations{Topics: []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "users/feed@billing"}}}}})
		if got := log.Lines("cannot be written", "users/feed@billing"); len(got) != 1 {
			t.Errorf("the warnings are %q", got)
		}
	})
}

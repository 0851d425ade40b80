package topics_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testcheck"
)

func TestSubscriptionsCannotFormALoop(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
		for _, name := range []string{"a", "b", "c"} {
			s.Create(name, nil)
			s.SNS("CreateTopic", teststack.NewTopic(name, "YdbTopic", name)...)
		}
		first := s.SNS("Subscribe", teststack.NewSubscription("a", "b")...).Text("SubscriptionArn")
		s.SNS("Subscribe", teststack.NewSubscription("b", "missing", "RedrivePolicy", teststack.DeadLettersTo("c"))...)
		s.SNS("Subscribe", teststack.NewSubscription("a", "c")...) // two paths to one queue are no loop
		const loop = "400 InvalidParameter Invalid parameter: the messages of queue %s are published to this topic"
		for _, c := range []struct {
			request *http.Request
			queue   string
		}{
			{s.SNSRequest("Subscribe", teststack.NewSubscription("a", "a@other")...), "a@other"},
			{s.SNSRequest("Subscribe", teststack.NewSubscription("b", "a")...), "a"},
			{s.SNSRequest("Subscribe", teststack.NewSubscription("c", "b")...), "b"},
			{s.SNSRequest("Subscribe", teststack.NewSubscription("c", "missing", "RedrivePolicy", teststack.DeadLettersTo("c"))...), "c"},
			{s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", first, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.DeadLettersTo("a")), "a"},
		} {
			s.WantOutcome(c.request, fmt.Sprintf(loop, c.queue))
		}
	})
}

func TestConcurrentSubscriptionsCannotFormALoop(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"a", "b"} {
			s.Create(name, nil)
			s.FanOut(name, teststack.Settings{"YdbTopic": name})
		}
		var ab, ba error
		var both sync.WaitGroup
		both.Go(func() { _, _, ab = s.FanOuts().Subscribe(t.Context(), "a", "b", nil) })
		both.Go(func() { _, _, ba = s.FanOuts().Subscribe(t.Context(), "b", "a", nil) })
		both.Wait()
		if (ab == nil) == (ba == nil) {
			t.Errorf("got %v and %v, want one error", ab, ba)
		}
	})
}

func TestTargetsOfATopicCannotShareAYdbTopic(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		s.SNS("CreateTopic", teststack.NewTopic("t")...)
		first := s.SNS("Subscribe", teststack.NewSubscription("t", "m", "RedrivePolicy", teststack.DeadLettersTo("dead"))...).Text("SubscriptionArn")
		s.SNS("Subscribe", teststack.NewSubscription("t", "n", "RedrivePolicy", teststack.DeadLettersTo("dead@ydb-sqs-consumer"))...) // the same queue
		redrive := func(queue string) *http.Request {
			return s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", first, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.DeadLettersTo(queue))
		}
		for queues, request := range map[string]*http.Request{
			"m@two and m":       s.SNSRequest("Subscribe", teststack.NewSubscription("t", "m@two")...),
			"dead@two and dead": s.SNSRequest("Subscribe", teststack.NewSubscription("t", "dead@two")...),
			"x and x@dead":      s.SNSRequest("Subscribe", teststack.NewSubscription("t", "x", "RedrivePolicy", teststack.DeadLettersTo("x@dead"))...),
			"m@dead and m":      s.SNSRequest("Subscribe", teststack.NewSubscription("t", "x", "RedrivePolicy", teststack.DeadLettersTo("m@dead"))...),
			"n@dead and n":      redrive("n@dead"),
		} {
			s.WantOutcome(request, "400 InvalidParameter Invalid parameter: the queues "+queues+" share a YDB topic")
		}
		s.Create("m", nil)
		s.Create("m@two", nil)
		declare := func(topic string) error {
			return s.Server.DeclareTopics(t.Context(), []declared.Topic{{Name: topic, Subscriptions: []declared.Subscription{{Queue: "m@two"}}}})
		}
		if bad, ok := errors.AsType[*declared.Error](declare("t")); !ok || !strings.Contains(bad.Error(), "share a YDB topic") {
			t.Errorf("declaring the subscription: %v", bad)
		}
		testcheck.Must(t, declare("other"))

		var both sync.WaitGroup
		for _, queue := range []string{"race", "race@two"} {
			both.Go(func() { s.ServeXML(s.SNSRequest("Subscribe", teststack.NewSubscription("t", queue)...)) })
		}
		both.Wait()
		if got := s.SNS("ListSubscriptions").Text("Endpoint"); strings.Count(got, "race") > 1 {
			t.Errorf("both concurrent calls have subscribed: %s", got)
		}
	})
}

func TestDeadLetterQueueNeedsAPossibleName(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
		s.SNS("CreateTopic", teststack.NewTopic("t")...)
		arn := s.SNS("Subscribe", teststack.NewSubscription("t", "q")...).Text("SubscriptionArn")
		for _, name := range []string{"sqsgate/catalog", "sqsgate/sns/t", "q@sqsgate-sns-1"} {
			want := "400 InvalidParameter Invalid parameter: RedrivePolicy: no queue can have the name " + name
			s.WantOutcome(s.SNSRequest("Subscribe", teststack.NewSubscription("t", "other", "RedrivePolicy", teststack.DeadLettersTo(name))...), want)
			s.WantOutcome(s.SNSRequest("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.DeadLettersTo(name)), want)
		}
	})
}

func TestSettingsOfAQueuesTopicNeedSetQueueAttributes(t *testing.T) {
	t.Parallel()
	s := teststack.SNSAuthStack(t, func(*gateway.Options) {})
	s.MakeTopic("/local/bank", 1)
	const speed, denied = "YdbPartitionWriteSpeedBytes", "403 AuthorizationError"
	set := func(key, topic, name, value string) *http.Request {
		return s.SNSAs(key, "SetTopicAttributes", "TopicArn", teststack.TopicPrefix+topic, "AttributeName", name, "AttributeValue", value)
	}
	s.WantOutcome(s.SNSAs("WORKER", "CreateTopic", teststack.NewTopic("shop", "YdbTopic", "bank", speed, "131072")...), denied)
	s.WantOutcome(s.SNSAs("WORKER", "CreateTopic", teststack.NewTopic("shop", "YdbTopic", "bank")...), "200")
	s.WantOutcome(set("SHOP", "shop", speed, "131072"), denied)
	if got := s.Describe("/local/bank").GetPartitionWriteSpeedBytesPerSecond(); got == 131072 {
		t.Error("the write speed was changed")
	}
	s.WantOutcome(set("SHOP", "shop", "DisplayName", "x"), "200")
	s.WantOutcome(set("ADMIN", "shop", speed, "131072"), "200")
	s.WantOutcome(s.SNSAs("WORKER", "CreateTopic", teststack.NewTopic("own", speed, "131072")...), "200")
}

func TestChangefeedCannotBeSubscribedButADeclarationStarts(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		const feed = "orders/feed"
		s.AddChangefeed("/local/" + feed)
		s.Create(feed, nil)
		s.SNS("CreateTopic", teststack.NewTopic("t")...)

		const invalid, reason = "400 InvalidParameter Invalid parameter: ", "Endpoint Reason: orders/feed is a changefeed"
		s.WantOutcome(s.SNSRequest("Subscribe", teststack.NewSubscription("t", feed)...), invalid+reason)
		s.WantOutcome(s.SNSRequest("Subscribe", teststack.NewSubscription("t", "q", "RedrivePolicy", teststack.DeadLettersTo(feed))...), invalid+"Attributes Reason: "+reason)

		d := teststack.DeclaredSubscription("t", teststack.Settings{"RedrivePolicy": teststack.DeadLettersTo(feed)})
		d.Topics[0].Subscriptions = append(d.Topics[0].Subscriptions, declared.Subscription{Queue: feed})
		if got := s.Review(d, "off"); len(got) != 2 {
			t.Errorf("the review warns of %q", got)
		}

		s.MustDeclare(d)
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
	teststack.InBubble(t, teststack.Parts{Log: log, Catalog: teststack.AddConsumers}, func(t *testing.T, s *teststack.Stack) {
		s.SNS("CreateTopic", teststack.NewTopic("t")...)
		for _, feed := range []string{"orders/feed", "users/feed", "items/feed"} {
			s.AddChangefeed("/local/" + feed)
		}

		s.WantOutcome(s.SNSRequest("Subscribe", teststack.NewSubscription("t", "orders/feed@billing")...), "400 InvalidParameter")
		arn := s.SNS("Subscribe", teststack.NewSubscription("t", "team/later")...).Text("SubscriptionArn")
		policy := []string{"SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.DeadLettersTo("items/feed@billing")}
		s.WantOutcome(s.SNSRequest("SetSubscriptionAttributes", policy...), "400 InvalidParameter")
		if stored := s.StoredEntry(entry.Subscription("t", "team/later")).Attributes["RedrivePolicy"]; stored != "" {
			t.Errorf("the rejected policy is stored: %s", stored)
		}
		s.WantConsumers("/local/orders/feed", teststack.DefaultConsumer)
		s.WantConsumers("/local/items/feed", teststack.DefaultConsumer)

		s.MustDeclare(teststack.Declarations{Topics: []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "users/feed@billing"}}}}})
		if got := log.Lines("cannot be written", "users/feed@billing"); len(got) != 1 {
			t.Errorf("the warnings are %q", got)
		}
	})
}

package gateway_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testcheck"
)

func TestSubscriptionsCannotFormALoop(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		for _, name := range []string{"a", "b", "c"} {
			s.create(name, nil)
			s.sns("CreateTopic", newTopic(name, "YdbTopic", name)...)
		}
		first := s.sns("Subscribe", newSubscription("a", "b")...).text("SubscriptionArn")
		s.sns("Subscribe", newSubscription("b", "missing", "RedrivePolicy", deadLettersTo("c"))...)
		s.sns("Subscribe", newSubscription("a", "c")...) // two paths to one queue are no loop
		const loop = "400 InvalidParameter Invalid parameter: the messages of queue %s are published to this topic"
		for _, c := range []struct {
			request *http.Request
			queue   string
		}{
			{s.snsRequest("Subscribe", newSubscription("a", "a@other")...), "a@other"},
			{s.snsRequest("Subscribe", newSubscription("b", "a")...), "a"},
			{s.snsRequest("Subscribe", newSubscription("c", "b")...), "b"},
			{s.snsRequest("Subscribe", newSubscription("c", "missing", "RedrivePolicy", deadLettersTo("c"))...), "c"},
			{s.snsRequest("SetSubscriptionAttributes", "SubscriptionArn", first, "AttributeName", "RedrivePolicy", "AttributeValue", deadLettersTo("a")), "a"},
		} {
			s.wantOutcome(c.request, fmt.Sprintf(loop, c.queue))
		}
	})
}

func TestConcurrentSubscriptionsCannotFormALoop(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		for _, name := range []string{"a", "b"} {
			s.create(name, nil)
			s.fanOut(name, settings{"YdbTopic": name})
		}
		var ab, ba error
		var both sync.WaitGroup
		both.Go(func() { _, _, ab = s.fanOuts().Subscribe(t.Context(), "a", "b", nil) })
		both.Go(func() { _, _, ba = s.fanOuts().Subscribe(t.Context(), "b", "a", nil) })
		both.Wait()
		if (ab == nil) == (ba == nil) {
			t.Errorf("got %v and %v, want one error", ab, ba)
		}
	})
}

func TestTargetsOfATopicCannotShareAYdbTopic(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.sns("CreateTopic", newTopic("t")...)
		first := s.sns("Subscribe", newSubscription("t", "m", "RedrivePolicy", deadLettersTo("dead"))...).text("SubscriptionArn")
		s.sns("Subscribe", newSubscription("t", "n", "RedrivePolicy", deadLettersTo("dead@ydb-sqs-consumer"))...) // the same queue
		redrive := func(queue string) *http.Request {
			return s.snsRequest("SetSubscriptionAttributes", "SubscriptionArn", first, "AttributeName", "RedrivePolicy", "AttributeValue", deadLettersTo(queue))
		}
		for queues, request := range map[string]*http.Request{
			"m@two and m":       s.snsRequest("Subscribe", newSubscription("t", "m@two")...),
			"dead@two and dead": s.snsRequest("Subscribe", newSubscription("t", "dead@two")...),
			"x and x@dead":      s.snsRequest("Subscribe", newSubscription("t", "x", "RedrivePolicy", deadLettersTo("x@dead"))...),
			"m@dead and m":      s.snsRequest("Subscribe", newSubscription("t", "x", "RedrivePolicy", deadLettersTo("m@dead"))...),
			"n@dead and n":      redrive("n@dead"),
		} {
			s.wantOutcome(request, "400 InvalidParameter Invalid parameter: the queues "+queues+" share a YDB topic")
		}
		s.create("m", nil)
		s.create("m@two", nil)
		declare := func(topic string) error {
			return s.server.DeclareTopics(t.Context(), []declared.Topic{{Name: topic, Subscriptions: []declared.Subscription{{Queue: "m@two"}}}})
		}
		if bad, ok := errors.AsType[*declared.Error](declare("t")); !ok || !strings.Contains(bad.Error(), "share a YDB topic") {
			t.Errorf("declaring the subscription: %v", bad)
		}
		testcheck.Must(t, declare("other"))

		var both sync.WaitGroup
		for _, queue := range []string{"race", "race@two"} {
			both.Go(func() { s.serveXML(s.snsRequest("Subscribe", newSubscription("t", queue)...)) })
		}
		both.Wait()
		if got := s.sns("ListSubscriptions").text("Endpoint"); strings.Count(got, "race") > 1 {
			t.Errorf("both concurrent calls have subscribed: %s", got)
		}
	})
}

func TestDeadLetterQueueNeedsAPossibleName(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		s.sns("CreateTopic", newTopic("t")...)
		arn := s.sns("Subscribe", newSubscription("t", "q")...).text("SubscriptionArn")
		for _, name := range []string{"sqsgate/catalog", "sqsgate/sns/t", "q@sqsgate-sns-1"} {
			want := "400 InvalidParameter Invalid parameter: RedrivePolicy: no queue can have the name " + name
			s.wantOutcome(s.snsRequest("Subscribe", newSubscription("t", "other", "RedrivePolicy", deadLettersTo(name))...), want)
			s.wantOutcome(s.snsRequest("SetSubscriptionAttributes", "SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", deadLettersTo(name)), want)
		}
	})
}

func TestSettingsOfAQueuesTopicNeedSetQueueAttributes(t *testing.T) {
	t.Parallel()
	s := snsAuthStack(t, func(*gateway.Options) {})
	s.makeTopic("/local/bank", 1)
	const speed, denied = "YdbPartitionWriteSpeedBytes", "403 AuthorizationError"
	set := func(key, topic, name, value string) *http.Request {
		return s.snsAs(key, "SetTopicAttributes", "TopicArn", topicPrefix+topic, "AttributeName", name, "AttributeValue", value)
	}
	s.wantOutcome(s.snsAs("WORKER", "CreateTopic", newTopic("shop", "YdbTopic", "bank", speed, "131072")...), denied)
	s.wantOutcome(s.snsAs("WORKER", "CreateTopic", newTopic("shop", "YdbTopic", "bank")...), "200")
	s.wantOutcome(set("SHOP", "shop", speed, "131072"), denied)
	if got := s.describe("/local/bank").GetPartitionWriteSpeedBytesPerSecond(); got == 131072 {
		t.Error("the write speed was changed")
	}
	s.wantOutcome(set("SHOP", "shop", "DisplayName", "x"), "200")
	s.wantOutcome(set("ADMIN", "shop", speed, "131072"), "200")
	s.wantOutcome(s.snsAs("WORKER", "CreateTopic", newTopic("own", speed, "131072")...), "200")
}

func TestChangefeedCannotBeSubscribedButADeclarationStarts(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		const feed = "orders/feed"
		s.addChangefeed("/local/" + feed)
		s.create(feed, nil)
		s.sns("CreateTopic", newTopic("t")...)

		const invalid, reason = "400 InvalidParameter Invalid parameter: ", "Endpoint Reason: orders/feed is a changefeed"
		s.wantOutcome(s.snsRequest("Subscribe", newSubscription("t", feed)...), invalid+reason)
		s.wantOutcome(s.snsRequest("Subscribe", newSubscription("t", "q", "RedrivePolicy", deadLettersTo(feed))...), invalid+"Attributes Reason: "+reason)

		d := declaredSubscription("t", settings{"RedrivePolicy": deadLettersTo(feed)})
		d.topics[0].Subscriptions = append(d.topics[0].Subscriptions, declared.Subscription{Queue: feed})
		if got := s.review(d, "off"); len(got) != 2 {
			t.Errorf("the review warns of %q", got)
		}

		s.mustDeclare(d)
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
	inBubble(t, parts{log: log, catalog: addConsumers}, func(t *testing.T, s *stack) {
		s.sns("CreateTopic", newTopic("t")...)
		for _, feed := range []string{"orders/feed", "users/feed", "items/feed"} {
			s.addChangefeed("/local/" + feed)
		}

		s.wantOutcome(s.snsRequest("Subscribe", newSubscription("t", "orders/feed@billing")...), "400 InvalidParameter")
		arn := s.sns("Subscribe", newSubscription("t", "team/later")...).text("SubscriptionArn")
		policy := []string{"SubscriptionArn", arn, "AttributeName", "RedrivePolicy", "AttributeValue", deadLettersTo("items/feed@billing")}
		s.wantOutcome(s.snsRequest("SetSubscriptionAttributes", policy...), "400 InvalidParameter")
		if stored := s.storedEntry(entry.Subscription("t", "team/later")).Attributes["RedrivePolicy"]; stored != "" {
			t.Errorf("the rejected policy is stored: %s", stored)
		}
		s.wantConsumers("/local/orders/feed", defaultConsumer)
		s.wantConsumers("/local/items/feed", defaultConsumer)

		s.mustDeclare(declarations{topics: []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "users/feed@billing"}}}}})
		if got := log.Lines("cannot be written", "users/feed@billing"); len(got) != 1 {
			t.Errorf("the warnings are %q", got)
		}
	})
}

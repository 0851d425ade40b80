package topics_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestSNSEntriesAreNotQueues(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("orders", nil)
		s.CreateYDBTopic("/local/events", 1)
		topic, external := s.CreateSNSTopic("orders", nil), s.CreateSNSTopic("events", teststack.Attributes{"YdbTopic": "events"})
		s.SubscribeRaw(topic, "orders")
		sub := s.SubscribeRaw(external, "orders")
		if topic.Entry.Topic != "/local/sqsgate/sns/orders" {
			t.Errorf("the YDB topic is %s", topic.Entry.Topic)
		}
		testcheck.Elapse(time.Minute) // two scans
		if names := s.QueueNames(); !slices.Equal(names, []string{"orders"}) {
			t.Errorf("queues: %q", names)
		}
		for _, name := range []string{topic.Entry.Name, "sqsgate/sns/orders", "events@sqsgate-sns-" + sub.ID} {
			_, listed := s.Catalog.Cached(name)
			if _, err := s.Catalog.Get(t.Context(), name); err == nil || listed || s.Catalog.Has(name) {
				t.Errorf("%s is a queue", name)
			}
		}
	})
}

func TestSubscriptionGetsOnlyLaterPublications(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("early", nil)
		s.CreateQueue("late", nil)
		topic := s.CreateSNSTopic(strings.Repeat("t", 256), nil) // one character more than YDB allows in a path
		s.Publish(topic, "0")
		early := s.SubscribeRaw(topic, "early")
		s.Publish(topic, "1")
		testcheck.Must(t, s.Control.Split(topic.Entry.Topic, 0))
		s.Publish(topic, "2")
		late := s.SubscribeRaw(topic, "late")
		s.Publish(topic, "3")
		got := s.Drain(s.QueueURL("early"))
		slices.Sort(got)
		if !slices.Equal(got, []string{"1", "2", "3"}) {
			t.Errorf("early received %q", got)
		}
		s.WantDrained("late", "3")

		if again := s.SubscribeRaw(topic, "late"); again.ID != late.ID {
			t.Errorf("subscribed twice, as %s and %s", late.ID, again.ID)
		}
		testcheck.Must(t, s.SNS().Unsubscribe(t.Context(), topic.Name, early.ID))
		s.Publish(topic, "4")
		if again := s.SubscribeRaw(topic, "early"); again.ID == early.ID {
			t.Error("a new subscription has the ID of a deleted one")
		}
		s.Publish(topic, "5")
		s.WantDrained("early", "5")
	})
}

func TestDeletedSNSTopicLeavesNothing(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("a.fifo", object{"FifoQueue": "true"})
		s.CreateQueue("b", nil)
		topic := s.CreateSNSTopic("t.fifo", nil)
		s.SubscribeRaw(topic, "a.fifo")
		s.SubscribeRaw(topic, "b")
		testcheck.Elapse(time.Second)
		testcheck.Must(t, s.SNS().DeleteTopic(t.Context(), topic.Name))
		if s.DescribeYDBTopic(topic.Entry.Topic) != nil || len(s.PathsBelow(teststack.StateRoot+"/journal")) != 2 {
			t.Errorf("the YDB topic or a journal is left: %d journals", len(s.PathsBelow(teststack.StateRoot+"/journal")))
		}
		if _, _, err := s.SNS().Subscribe(t.Context(), topic.Name, "b", nil); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("subscribing to the deleted topic: %v", err)
		}
		topic = s.CreateSNSTopic("t.fifo", nil)
		s.SubscribeRaw(topic, "b")
		s.PublishMessages(topic, codec.Message{Body: []byte("new"), GroupID: "g", DeduplicationID: "1"})
		s.WantDrained("a.fifo")
		s.WantDrained("b", "new")
		if lines := log.Lines(); len(lines) > 0 {
			t.Errorf("logged %q", lines)
		}
	})
}

func TestSNSTopicOnAChangefeed(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const feed = "/local/shop/orders/feed"
		s.CreateQueue("q", nil)
		testcheck.Must(t, s.Control.CreateChangefeed(feed, 1))
		testcheck.Must(t, s.Control.AppendChangefeed(feed, 0, []byte(`{"op":"insert","n":0}`)))
		topic := s.CreateSNSTopic("changes", teststack.Attributes{"YdbTopic": "shop/orders/feed"})
		s.SubscribeRaw(topic, "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"op":["insert"]}`)
		testcheck.Must(t, s.Control.AppendChangefeed(feed, 0, []byte(`{"op":"erase","n":1}`), []byte(`{"op":"insert","n":2}`)))
		s.WantDrained("q", `{"op":"insert","n":2}`)
		if !topic.Entry.Changefeed {
			t.Error("the topic is not marked as a changefeed")
		}
	})
}

func TestSNSTopicNeverDropsAnExistingTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.CreateYDBTopic("/local/events", 1)
		s.SubscribeRaw(s.CreateSNSTopic("t", teststack.Attributes{"YdbTopic": "events"}), "q")
		testcheck.Must(t, s.SNS().DeleteTopic(t.Context(), "t"))
		if left := s.DescribeYDBTopic("/local/events"); left == nil || len(left.GetConsumers()) > 0 {
			t.Errorf("the existing topic is now %v", left)
		}
		for _, source := range []string{"missing", "sqsgate/catalog", "events@c", "../other"} {
			if _, _, err := s.SNS().CreateTopic(t.Context(), "t", false, teststack.Attributes{"YdbTopic": source}, nil); !errors.Is(err, catalog.ErrRejected) {
				t.Errorf("a topic on %s: %v", source, err)
			}
		}
		s.CreateSNSTopic("loop", teststack.Attributes{"YdbTopic": "q"})
		if _, _, err := s.SNS().Subscribe(t.Context(), "loop", "q", nil); !errors.Is(err, catalog.ErrRejected) {
			t.Errorf("subscribing a queue to its own topic: %v", err)
		}
	})
}

func TestSNSEntriesFollowExternalChanges(t *testing.T) {
	t.Parallel()
	subscriptions := func(s *teststack.Stack) string {
		list, err := s.SNS().Subscriptions(s.T.Context(), "", "", 10)
		testcheck.Must(s.T, err)
		var names []string
		for _, sub := range list {
			names = append(names, sub.Cursor())
		}
		return fmt.Sprint(names)
	}
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.CreateYDBTopic("/local/events", 1)
		s.SubscribeRaw(s.CreateSNSTopic("recreated", teststack.Attributes{"YdbTopic": "events"}), "q")
		kept := s.CreateSNSTopic("kept", nil)
		s.SubscribeRaw(kept, "q")
		lost := s.CreateSNSTopic("lost", nil)
		s.SubscribeRaw(lost, "q")
		s.DropYDBTopic("/local/events")
		s.CreateYDBTopic("/local/events", 1)
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: lost.Entry.Topic, DropConsumers: []string{lost.Entry.Consumer}})
		testcheck.Elapse(4 * time.Minute)
		if _, err := s.SNS().Topic(t.Context(), "recreated"); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("the SNS topic of a recreated topic: %v", err)
		}
		if got := subscriptions(s); got != "[kept:q]" {
			t.Errorf("subscriptions: %s", got)
		}
		s.Publish(kept, "1")
		s.WantDrained("q", "1")
	})
}

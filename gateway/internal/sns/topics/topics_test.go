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
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

func TestSNSEntriesAreNotQueues(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		s.Create("orders", nil)
		s.MakeTopic("/local/events", 1)
		topic, external := s.FanOut("orders", nil), s.FanOut("events", teststack.Settings{"YdbTopic": "events"})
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
			_, listed := s.Catalog.Look(name)
			if _, err := s.Catalog.Get(t.Context(), name); err == nil || listed || s.Catalog.Has(name) {
				t.Errorf("%s is a queue", name)
			}
		}
	})
}

func TestSubscriptionGetsOnlyLaterPublications(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		s.Create("early", nil)
		s.Create("late", nil)
		topic := s.FanOut(strings.Repeat("t", 256), nil) // one character more than YDB allows in a path
		s.WriteBodies(topic, "0")
		early := s.SubscribeRaw(topic, "early")
		s.WriteBodies(topic, "1")
		testcheck.Must(t, s.Control.Split(topic.Entry.Topic, 0))
		s.WriteBodies(topic, "2")
		late := s.SubscribeRaw(topic, "late")
		s.WriteBodies(topic, "3")
		got := s.Drain(s.URLOf("early"))
		slices.Sort(got)
		if !slices.Equal(got, []string{"1", "2", "3"}) {
			t.Errorf("early received %q", got)
		}
		s.WantBodies("late", "3")

		if again := s.SubscribeRaw(topic, "late"); again.ID != late.ID {
			t.Errorf("subscribed twice, as %s and %s", late.ID, again.ID)
		}
		testcheck.Must(t, s.FanOuts().Unsubscribe(t.Context(), topic.Name, early.ID))
		s.WriteBodies(topic, "4")
		if again := s.SubscribeRaw(topic, "early"); again.ID == early.ID {
			t.Error("a new subscription has the ID of a deleted one")
		}
		s.WriteBodies(topic, "5")
		s.WantBodies("early", "5")
	})
}

func TestDeletedSNSTopicLeavesNothing(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.Create("a.fifo", object{"FifoQueue": "true"})
		s.Create("b", nil)
		topic := s.FanOut("t.fifo", nil)
		s.SubscribeRaw(topic, "a.fifo")
		s.SubscribeRaw(topic, "b")
		testcheck.Elapse(time.Second)
		testcheck.Must(t, s.FanOuts().DeleteTopic(t.Context(), topic.Name))
		if s.Describe(topic.Entry.Topic) != nil || s.JournalCount() != 2 {
			t.Errorf("the YDB topic or a journal is left: %d journals", s.JournalCount())
		}
		if _, _, err := s.FanOuts().Subscribe(t.Context(), topic.Name, "b", nil); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("subscribing to the deleted topic: %v", err)
		}
		topic = s.FanOut("t.fifo", nil)
		s.SubscribeRaw(topic, "b")
		s.WriteTo(topic, codec.Message{Body: []byte("new"), GroupID: "g", DeduplicationID: "1"})
		s.WantBodies("a.fifo")
		s.WantBodies("b", "new")
		if lines := log.Lines(); len(lines) > 0 {
			t.Errorf("logged %q", lines)
		}
	})
}

func TestSNSTopicOnAChangefeed(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		const feed = "/local/shop/orders/feed"
		s.Create("q", nil)
		testcheck.Must(t, s.Control.CreateChangefeed(feed, 1))
		testcheck.Must(t, s.Control.AppendChangefeed(feed, 0, []byte(`{"op":"insert","n":0}`)))
		topic := s.FanOut("changes", teststack.Settings{"YdbTopic": "shop/orders/feed"})
		s.SubscribeRaw(topic, "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"op":["insert"]}`)
		testcheck.Must(t, s.Control.AppendChangefeed(feed, 0, []byte(`{"op":"erase","n":1}`), []byte(`{"op":"insert","n":2}`)))
		s.WantBodies("q", `{"op":"insert","n":2}`)
		if !topic.Entry.Changefeed {
			t.Error("the topic is not marked as a changefeed")
		}
	})
}

func TestSNSTopicNeverDropsAnExistingTopic(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		s.Create("q", nil)
		s.MakeTopic("/local/events", 1)
		s.SubscribeRaw(s.FanOut("t", teststack.Settings{"YdbTopic": "events"}), "q")
		testcheck.Must(t, s.FanOuts().DeleteTopic(t.Context(), "t"))
		if left := s.Describe("/local/events"); left == nil || len(left.GetConsumers()) > 0 {
			t.Errorf("the existing topic is now %v", left)
		}
		for _, source := range []string{"missing", "sqsgate/catalog", "events@c", "../other"} {
			if _, _, err := s.FanOuts().CreateTopic(t.Context(), "t", false, teststack.Settings{"YdbTopic": source}, nil); !errors.Is(err, catalog.ErrRejected) {
				t.Errorf("a topic on %s: %v", source, err)
			}
		}
		s.FanOut("loop", teststack.Settings{"YdbTopic": "q"})
		if _, _, err := s.FanOuts().Subscribe(t.Context(), "loop", "q", nil); !errors.Is(err, catalog.ErrRejected) {
			t.Errorf("subscribing a queue to its own topic: %v", err)
		}
	})
}

func TestSNSEntriesFollowExternalChanges(t *testing.T) {
	t.Parallel()
	subscriptions := func(s *teststack.Stack) string {
		list, err := s.FanOuts().Subscriptions(s.T.Context(), "", "", 10)
		testcheck.Must(s.T, err)
		var names []string
		for _, sub := range list {
			names = append(names, sub.Cursor())
		}
		return fmt.Sprint(names)
	}
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.Create("q", nil)
		s.MakeTopic("/local/events", 1)
		s.SubscribeRaw(s.FanOut("recreated", teststack.Settings{"YdbTopic": "events"}), "q")
		kept := s.FanOut("kept", nil)
		s.SubscribeRaw(kept, "q")
		lost := s.FanOut("lost", nil)
		s.SubscribeRaw(lost, "q")
		s.DropTopic("/local/events")
		s.MakeTopic("/local/events", 1)
		s.Alter(&Ydb_Topic.AlterTopicRequest{Path: lost.Entry.Topic, DropConsumers: []string{lost.Entry.Consumer}})
		testcheck.Elapse(4 * time.Minute)
		if _, err := s.FanOuts().Topic(t.Context(), "recreated"); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("the SNS topic of a recreated topic: %v", err)
		}
		if got := subscriptions(s); got != "[kept:q]" {
			t.Errorf("subscriptions: %s", got)
		}
		s.WriteBodies(kept, "1")
		s.WantBodies("q", "1")
	})
}

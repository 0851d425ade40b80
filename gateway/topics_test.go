package gateway_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/sns/topics"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

type settings = map[string]string

func (s *stack) fanOuts() *topics.Service { return s.server.Overview().SNS() }

// fanOut creates an SNS topic.
func (s *stack) fanOut(name string, attributes settings) topics.Topic {
	s.t.Helper()
	topic, _, err := s.fanOuts().CreateTopic(s.t.Context(), name, strings.HasSuffix(name, ".fifo"), attributes, nil)
	testcheck.Must(s.t, err)
	return topic
}

// subscribeRaw subscribes a queue with raw delivery. more holds names and values of further attributes.
func (s *stack) subscribeRaw(topic topics.Topic, queue string, more ...string) topics.Subscription {
	s.t.Helper()
	attributes := settings{"RawMessageDelivery": "true"}
	for pair := range slices.Chunk(more, 2) {
		attributes[pair[0]] = pair[1]
	}
	sub, _, err := s.fanOuts().Subscribe(s.t.Context(), topic.Name, queue, attributes)
	testcheck.Must(s.t, err)
	return sub
}

// writeTo writes messages to the YDB topic of an SNS topic, without the checks of Publish.
func (s *stack) writeTo(topic topics.Topic, messages ...codec.Message) []partition.Result {
	s.t.Helper()
	list := make([]partition.Message, len(messages))
	for i := range messages {
		record, err := codec.Encode(&messages[i])
		testcheck.Must(s.t, err)
		list[i] = partition.Message{Group: messages[i].GroupID, Record: record}
	}
	results := s.pool.Write(s.t.Context(), partition.Topic{Path: topic.Entry.Topic, FIFO: topic.FIFO}, list)
	for _, r := range results {
		testcheck.Must(s.t, r.Err)
	}
	return results
}

func (s *stack) writeBodies(topic topics.Topic, bodies ...string) {
	s.t.Helper()
	messages := make([]codec.Message, len(bodies))
	for i, body := range bodies {
		messages[i].Body = []byte(body)
	}
	s.writeTo(topic, messages...)
}

// wantBodies drains a queue and compares its messages, in order.
func (s *stack) wantBodies(queue string, want ...string) {
	s.t.Helper()
	if got := s.drain(s.urlOf(queue)); !slices.Equal(got, want) {
		s.t.Errorf("%s received %.80q, want %.80q", queue, got, want)
	}
}

// journalCount returns the number of journals in the state root.
func (s *stack) journalCount() int {
	s.t.Helper()
	var result Ydb_Scheme.ListDirectoryResult
	resp, err := s.conn.Scheme().ListDirectory(s.t.Context(), &Ydb_Scheme.ListDirectoryRequest{Path: "/local/sqsgate/journal"})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, &result))
	return len(result.GetChildren())
}

func TestSNSEntriesAreNotQueues(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("orders", nil)
		s.makeTopic("/local/events", 1)
		topic, external := s.fanOut("orders", nil), s.fanOut("events", settings{"YdbTopic": "events"})
		s.subscribeRaw(topic, "orders")
		sub := s.subscribeRaw(external, "orders")
		if topic.Entry.Topic != "/local/sqsgate/sns/orders" {
			t.Errorf("the YDB topic is %s", topic.Entry.Topic)
		}
		testcheck.Elapse(time.Minute) // two scans
		if names := s.queueNames(); !slices.Equal(names, []string{"orders"}) {
			t.Errorf("queues: %q", names)
		}
		for _, name := range []string{topic.Entry.Name, "sqsgate/sns/orders", "events@sqsgate-sns-" + sub.ID} {
			_, listed := s.catalog.Look(name)
			if _, err := s.catalog.Get(t.Context(), name); err == nil || listed || s.catalog.Has(name) {
				t.Errorf("%s is a queue", name)
			}
		}
	})
}

func TestSubscriptionGetsOnlyLaterPublications(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("early", nil)
		s.create("late", nil)
		topic := s.fanOut(strings.Repeat("t", 256), nil) // one character more than YDB allows in a path
		s.writeBodies(topic, "0")
		early := s.subscribeRaw(topic, "early")
		s.writeBodies(topic, "1")
		testcheck.Must(t, s.control.Split(topic.Entry.Topic, 0))
		s.writeBodies(topic, "2")
		late := s.subscribeRaw(topic, "late")
		s.writeBodies(topic, "3")
		got := s.drain(s.urlOf("early"))
		slices.Sort(got)
		if !slices.Equal(got, []string{"1", "2", "3"}) {
			t.Errorf("early received %q", got)
		}
		s.wantBodies("late", "3")

		if again := s.subscribeRaw(topic, "late"); again.ID != late.ID {
			t.Errorf("subscribed twice, as %s and %s", late.ID, again.ID)
		}
		testcheck.Must(t, s.fanOuts().Unsubscribe(t.Context(), topic.Name, early.ID))
		s.writeBodies(topic, "4")
		if again := s.subscribeRaw(topic, "early"); again.ID == early.ID {
			t.Error("a new subscription has the ID of a deleted one")
		}
		s.writeBodies(topic, "5")
		s.wantBodies("early", "5")
	})
}

func TestDeletedSNSTopicLeavesNothing(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		s.create("a.fifo", object{"FifoQueue": "true"})
		s.create("b", nil)
		topic := s.fanOut("t.fifo", nil)
		s.subscribeRaw(topic, "a.fifo")
		s.subscribeRaw(topic, "b")
		testcheck.Elapse(time.Second)
		testcheck.Must(t, s.fanOuts().DeleteTopic(t.Context(), topic.Name))
		if s.describe(topic.Entry.Topic) != nil || s.journalCount() != 2 {
			t.Errorf("the YDB topic or a journal is left: %d journals", s.journalCount())
		}
		if _, _, err := s.fanOuts().Subscribe(t.Context(), topic.Name, "b", nil); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("subscribing to the deleted topic: %v", err)
		}
		topic = s.fanOut("t.fifo", nil)
		s.subscribeRaw(topic, "b")
		s.writeTo(topic, codec.Message{Body: []byte("new"), GroupID: "g", DeduplicationID: "1"})
		s.wantBodies("a.fifo")
		s.wantBodies("b", "new")
		if lines := log.Lines(); len(lines) > 0 {
			t.Errorf("logged %q", lines)
		}
	})
}

func TestSNSTopicOnAChangefeed(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		const feed = "/local/shop/orders/feed"
		s.create("q", nil)
		testcheck.Must(t, s.control.CreateChangefeed(feed, 1))
		testcheck.Must(t, s.control.AppendChangefeed(feed, 0, []byte(`{"op":"insert","n":0}`)))
		topic := s.fanOut("changes", settings{"YdbTopic": "shop/orders/feed"})
		s.subscribeRaw(topic, "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"op":["insert"]}`)
		testcheck.Must(t, s.control.AppendChangefeed(feed, 0, []byte(`{"op":"erase","n":1}`), []byte(`{"op":"insert","n":2}`)))
		s.wantBodies("q", `{"op":"insert","n":2}`)
		if !topic.Entry.Changefeed {
			t.Error("the topic is not marked as a changefeed")
		}
	})
}

func TestSNSTopicNeverDropsAnExistingTopic(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		s.makeTopic("/local/events", 1)
		s.subscribeRaw(s.fanOut("t", settings{"YdbTopic": "events"}), "q")
		testcheck.Must(t, s.fanOuts().DeleteTopic(t.Context(), "t"))
		if left := s.describe("/local/events"); left == nil || len(left.GetConsumers()) > 0 {
			t.Errorf("the existing topic is now %v", left)
		}
		for _, source := range []string{"missing", "sqsgate/catalog", "events@c", "../other"} {
			if _, _, err := s.fanOuts().CreateTopic(t.Context(), "t", false, settings{"YdbTopic": source}, nil); !errors.Is(err, catalog.ErrRejected) {
				t.Errorf("a topic on %s: %v", source, err)
			}
		}
		s.fanOut("loop", settings{"YdbTopic": "q"})
		if _, _, err := s.fanOuts().Subscribe(t.Context(), "loop", "q", nil); !errors.Is(err, catalog.ErrRejected) {
			t.Errorf("subscribing a queue to its own topic: %v", err)
		}
	})
}

func TestSNSEntriesFollowExternalChanges(t *testing.T) {
	t.Parallel()
	subscriptions := func(s *stack) string {
		list, err := s.fanOuts().Subscriptions(s.t.Context(), "", "", 10)
		testcheck.Must(s.t, err)
		var names []string
		for _, sub := range list {
			names = append(names, sub.Cursor())
		}
		return fmt.Sprint(names)
	}
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		s.makeTopic("/local/events", 1)
		s.subscribeRaw(s.fanOut("recreated", settings{"YdbTopic": "events"}), "q")
		kept := s.fanOut("kept", nil)
		s.subscribeRaw(kept, "q")
		lost := s.fanOut("lost", nil)
		s.subscribeRaw(lost, "q")
		s.dropTopic("/local/events")
		s.makeTopic("/local/events", 1)
		s.alter(&Ydb_Topic.AlterTopicRequest{Path: lost.Entry.Topic, DropConsumers: []string{lost.Entry.Consumer}})
		testcheck.Elapse(4 * time.Minute)
		if _, err := s.fanOuts().Topic(t.Context(), "recreated"); !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("the SNS topic of a recreated topic: %v", err)
		}
		if got := subscriptions(s); got != "[kept:q]" {
			t.Errorf("subscriptions: %s", got)
		}
		s.writeBodies(kept, "1")
		s.wantBodies("q", "1")
	})
}

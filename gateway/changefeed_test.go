package gateway_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const arnPrefix = "arn:aws:sqs:us-east-1:000000000000:"

// addChangefeed creates a changefeed with the queue's consumer, as the owner of the table would.
func (s *stack) addChangefeed(feed string) {
	s.t.Helper()
	testcheck.Must(s.t, s.control.CreateChangefeed(feed, 1))
	resp, err := s.conn.Topics().AlterTopic(s.t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: feed, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ydb-sqs-consumer"}},
	})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

func redriveTo(name string) object {
	return object{"RedrivePolicy": fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, arnPrefix+name)}
}

// rejectBelow makes the server respond SCHEME_ERROR to some methods for a path and what lies below it.
func rejectBelow(prefix string, methods ...string) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) topicd.Fault {
		if p.Direction == topicd.FromClient && slices.Contains(methods, p.Method) && strings.HasPrefix(p.Path, prefix) {
			return topicd.Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
		}
		return topicd.Fault{}
	}
}

func TestChangefeedIsAQueue(t *testing.T) {
	t.Parallel()
	withTasks := parts{gateway: func(o *gateway.Options) {
		tasks, err := movetask.New(movetask.Options{Catalog: o.Catalog})
		testcheck.Must(t, err)
		o.MoveTasks = tasks
	}}
	inBubble(t, withTasks, func(t *testing.T, s *stack) {
		const name, topic = "shop/orders/feed", "/local/shop/orders/feed"
		s.addChangefeed(topic)
		testcheck.Must(t, s.control.AppendChangefeed(topic, 0, []byte(`{"key":[1]}`), []byte(`{"key":[2]}`)))
		testcheck.Elapse(31 * time.Second)
		if names := s.queueNames(); !slices.Equal(names, []string{name}) {
			t.Fatalf("queues: %q", names)
		}
		feed, dead := s.urlOf(name), s.create("dead", nil)
		attributes := redriveTo("dead")
		attributes["MessageRetentionPeriod"] = "86400"
		s.call("SetQueueAttributes", object{"QueueUrl": feed, "Attributes": attributes})

		got := s.messages(feed, nil)
		if len(got) != 2 || got[0]["Body"] != `{"key":[1]}` {
			t.Fatalf("received %v", got)
		}
		s.call("DeleteMessage", object{"QueueUrl": feed, "ReceiptHandle": got[0]["ReceiptHandle"]})
		testcheck.Elapse(time.Minute)
		if again := s.messages(feed, nil); len(again) != 0 {
			t.Errorf("received %v again", again)
		}
		if got := s.messages(dead, nil); len(got) != 1 || got[0]["Body"] != `{"key":[2]}` {
			t.Errorf("dead letters: %v", got)
		}

		began := time.Now()
		s.wantError("SendMessage", object{"QueueUrl": feed, "MessageBody": "x"}, http.StatusBadRequest, "changefeed")
		if took := time.Since(began); took > time.Second {
			t.Errorf("the send was rejected after %v", took)
		}
		s.wantError("CreateQueue", object{"QueueName": "q", "Attributes": redriveTo(name)}, http.StatusBadRequest, "changefeed")
		s.wantError("StartMessageMoveTask", object{"SourceArn": arnPrefix + "dead"}, http.StatusBadRequest, "changefeed")
		s.wantError("StartMessageMoveTask", object{"SourceArn": arnPrefix + "dead", "DestinationArn": arnPrefix + name}, http.StatusBadRequest, "changefeed")

		journal := s.journalOf(name)
		s.call("DeleteQueue", object{"QueueUrl": feed})
		if left := s.describe(topic); left == nil || len(left.GetConsumers()) != 0 || s.describe(journal) != nil {
			t.Errorf("after DeleteQueue the changefeed is %v, the journal %v", left, s.describe(journal))
		}
		testcheck.Elapse(time.Minute)
		s.wantError("GetQueueUrl", object{"QueueName": name}, http.StatusBadRequest, "QueueDoesNotExist")
	})
}

func TestCreateQueueOnAChangefeed(t *testing.T) {
	t.Parallel()
	for _, profile := range topicd.Profiles() {
		t.Run(string(profile), func(t *testing.T) {
			inBubble(t, parts{profile: profile}, func(t *testing.T, s *stack) {
				testcheck.Must(t, s.control.CreateChangefeed("orders/feed", 2))
				before := s.describe("/local/orders/feed").GetRetentionPeriod().AsDuration()
				feed := s.create("orders/feed", nil)
				testcheck.Must(t, s.control.AppendChangefeed("orders/feed", 1, []byte("{}")))
				if got := s.messages(feed, nil); len(got) != 1 {
					t.Errorf("received %v", got)
				}
				if after := s.describe("/local/orders/feed").GetRetentionPeriod().AsDuration(); after != before {
					t.Errorf("the retention changed from %v to %v", before, after)
				}
				s.wantError("CreateQueue", object{"QueueName": "q", "Attributes": redriveTo("orders/feed")}, http.StatusBadRequest, "changefeed")

				paths := s.pathsBelow("/local")
				s.wantError("CreateQueue", object{"QueueName": "orders/missing"}, http.StatusBadRequest, "A changefeed must exist")
				if left := s.pathsBelow("/local"); !slices.Equal(left, paths) {
					t.Errorf("a rejected CreateQueue left %q", left)
				}
			})
		})
	}
}

// Earlier versions did not record that a topic is a changefeed, and neither does a gateway that may not describe the table.
func TestDeleteQueueOfAnUnrecognizedChangefeed(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		defer s.control.Intercept(rejectBelow("/local/orders", "DescribePath"))()
		s.addChangefeed("orders/feed")
		if q, err := s.catalog.Get(t.Context(), "orders/feed"); err != nil || q.Changefeed {
			t.Fatalf("got %+v, %v", q, err)
		}
		s.call("DeleteQueue", object{"QueueUrl": s.urlOf("orders/feed")})
		if left := s.describe("/local/orders/feed").GetConsumers(); len(left) != 0 {
			t.Errorf("consumers: %v", left)
		}
	})
}

func TestHiddenChangefeedIsNotOrphaned(t *testing.T) {
	t.Parallel()
	for name, methods := range map[string][]string{
		"feed":           {"DescribeTopic"},
		"feed and table": {"DescribeTopic", "DescribeTable", "ListDirectory"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, parts{}, func(t *testing.T, s *stack) {
				s.addChangefeed("orders/feed")
				s.call("GetQueueUrl", object{"QueueName": "orders/feed"})
				restore := s.control.Intercept(rejectBelow("/local/orders", methods...))
				for range 5 {
					if _, err := s.catalog.Check(t.Context(), "orders/feed"); err == nil || s.catalog.Troubles() == nil {
						t.Fatalf("Check: %v; troubles: %v", err, s.catalog.Troubles())
					}
					testcheck.Elapse(time.Minute)
				}
				restore()
				testcheck.Elapse(time.Minute)
				if !s.catalog.Has("orders/feed") || s.catalog.Troubles() != nil {
					t.Fatalf("the queue is not served again: %v", s.catalog.Troubles())
				}
				testcheck.Must(t, s.control.DropChangefeed("orders/feed"))
				testcheck.Elapse(2 * time.Minute)
				if s.catalog.Has("orders/feed") {
					t.Error("a dropped changefeed is still a queue")
				}
			})
		})
	}
}

func TestWalkDescribesABoundedNumberOfTables(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		testcheck.Elapse(time.Second)
		for i := range 150 {
			testcheck.Must(t, s.control.CreateChangefeed(fmt.Sprintf("t%d/unused", i), 1))
		}
		s.addChangefeed("z/feed")
		for walk := 1; walk <= 2; walk++ {
			testcheck.Elapse(30 * time.Second)
			if n := s.control.Calls("DescribeTable"); n != 100*walk {
				t.Errorf("%d walks described %d tables", walk, n)
			}
		}
		if names := s.queueNames(); !slices.Equal(names, []string{"z/feed"}) {
			t.Errorf("queues: %q", names)
		}
	})
}

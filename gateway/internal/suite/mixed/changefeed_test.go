package mixed_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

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
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const name, topic = "shop/orders/feed", "/local/shop/orders/feed"
		s.AddChangefeed(topic)
		testcheck.Must(t, s.Control.AppendChangefeed(topic, 0, []byte(`{"key":[1]}`), []byte(`{"key":[2]}`)))
		testcheck.Elapse(31 * time.Second)
		if names := s.QueueNames(); !slices.Equal(names, []string{name}) {
			t.Fatalf("queues: %q", names)
		}
		feed, dead := s.QueueURL(name), s.CreateQueue("dead", nil)
		attributes := teststack.RedriveTo("dead")
		attributes["MessageRetentionPeriod"] = "86400"
		s.Call("SetQueueAttributes", object{"QueueUrl": feed, "Attributes": attributes})

		got := s.Receive(feed, nil)
		if len(got) != 2 || got[0]["Body"] != `{"key":[1]}` {
			t.Fatalf("received %v", got)
		}
		s.Call("DeleteMessage", object{"QueueUrl": feed, "ReceiptHandle": got[0]["ReceiptHandle"]})
		testcheck.Elapse(time.Minute)
		if again := s.Receive(feed, nil); len(again) != 0 {
			t.Errorf("received %v again", again)
		}
		if got := s.Receive(dead, nil); len(got) != 1 || got[0]["Body"] != `{"key":[2]}` {
			t.Errorf("dead letters: %v", got)
		}

		began := time.Now()
		s.WantError("SendMessage", object{"QueueUrl": feed, "MessageBody": "x"}, http.StatusBadRequest, "changefeed")
		if took := time.Since(began); took > time.Second {
			t.Errorf("the send was rejected after %v", took)
		}
		s.WantError("CreateQueue", object{"QueueName": "q", "Attributes": teststack.RedriveTo(name)}, http.StatusBadRequest, "changefeed")
		s.WantError("StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead"}, http.StatusBadRequest, "changefeed")
		s.WantError("StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead", "DestinationArn": teststack.QueueARNPrefix + name}, http.StatusBadRequest, "changefeed")

		journal := s.JournalPath(name)
		s.Call("DeleteQueue", object{"QueueUrl": feed})
		if left := s.DescribeYDBTopic(topic); left == nil || len(left.GetConsumers()) != 0 || s.DescribeYDBTopic(journal) != nil {
			t.Errorf("after DeleteQueue the changefeed is %v, the journal %v", left, s.DescribeYDBTopic(journal))
		}
		testcheck.Elapse(time.Minute)
		s.WantError("GetQueueUrl", object{"QueueName": name}, http.StatusBadRequest, "QueueDoesNotExist")
	})
}

func TestCreateQueueOnAChangefeed(t *testing.T) {
	t.Parallel()
	for _, profile := range topicd.Profiles() {
		t.Run(string(profile), func(t *testing.T) {
			teststack.Run(t, teststack.Options{Profile: profile}, func(t *testing.T, s *teststack.Stack) {
				testcheck.Must(t, s.Control.CreateChangefeed("orders/feed", 2))
				before := s.DescribeYDBTopic("/local/orders/feed").GetRetentionPeriod().AsDuration()
				feed := s.CreateQueue("orders/feed", nil)
				testcheck.Must(t, s.Control.AppendChangefeed("orders/feed", 1, []byte("{}")))
				if got := s.Receive(feed, nil); len(got) != 1 {
					t.Errorf("received %v", got)
				}
				if after := s.DescribeYDBTopic("/local/orders/feed").GetRetentionPeriod().AsDuration(); after != before {
					t.Errorf("the retention changed from %v to %v", before, after)
				}
				s.WantError("CreateQueue", object{"QueueName": "q", "Attributes": teststack.RedriveTo("orders/feed")}, http.StatusBadRequest, "changefeed")

				paths := s.PathsBelow("/local")
				s.WantError("CreateQueue", object{"QueueName": "orders/missing"}, http.StatusBadRequest, "A changefeed must exist")
				if left := s.PathsBelow("/local"); !slices.Equal(left, paths) {
					t.Errorf("a rejected CreateQueue left %q", left)
				}
			})
		})
	}
}

// Earlier versions did not record that a topic is a changefeed, and neither does a gateway that may not describe the table.
func TestDeleteQueueOfAnUnrecognizedChangefeed(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		defer s.Control.Intercept(rejectBelow("/local/orders", "DescribePath"))()
		s.AddChangefeed("orders/feed")
		if q, err := s.Catalog.Get(t.Context(), "orders/feed"); err != nil || q.Changefeed {
			t.Fatalf("got %+v, %v", q, err)
		}
		s.Call("DeleteQueue", object{"QueueUrl": s.QueueURL("orders/feed")})
		if left := s.DescribeYDBTopic("/local/orders/feed").GetConsumers(); len(left) != 0 {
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
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				s.AddChangefeed("orders/feed")
				s.Call("GetQueueUrl", object{"QueueName": "orders/feed"})
				restore := s.Control.Intercept(rejectBelow("/local/orders", methods...))
				for range 5 {
					if _, err := s.Catalog.Check(t.Context(), "orders/feed"); err == nil || s.Catalog.Errors() == nil {
						t.Fatalf("Check: %v; troubles: %v", err, s.Catalog.Errors())
					}
					testcheck.Elapse(time.Minute)
				}
				restore()
				testcheck.Elapse(time.Minute)
				if !s.Catalog.Has("orders/feed") || s.Catalog.Errors() != nil {
					t.Fatalf("the queue is not served again: %v", s.Catalog.Errors())
				}
				testcheck.Must(t, s.Control.DropChangefeed("orders/feed"))
				testcheck.Elapse(2 * time.Minute)
				if s.Catalog.Has("orders/feed") {
					t.Error("a dropped changefeed is still a queue")
				}
			})
		})
	}
}

func TestWalkDescribesABoundedNumberOfTables(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		testcheck.Elapse(time.Second)
		for i := range 150 {
			testcheck.Must(t, s.Control.CreateChangefeed(fmt.Sprintf("t%d/unused", i), 1))
		}
		s.AddChangefeed("z/feed")
		for walk := 1; walk <= 2; walk++ {
			testcheck.Elapse(30 * time.Second)
			if n := s.Control.Calls("DescribeTable"); n != 100*walk {
				t.Errorf("%d walks described %d tables", walk, n)
			}
		}
		if names := s.QueueNames(); !slices.Equal(names, []string{"z/feed"}) {
			t.Errorf("queues: %q", names)
		}
	})
}

package cluster_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/anypb"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// used creates a queue with an attribute, one deleted message and one received message.
func used(s *teststack.Stack, name string) (url string) {
	s.T.Helper()
	u := s.CreateQueue(name, object{"VisibilityTimeout": "0"})
	s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "deleted"})
	s.Call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": s.Receive(u, nil)[0]["ReceiptHandle"]})
	s.Call("SendMessage", object{"QueueUrl": u, "MessageBody": "kept"})
	s.Receive(u, nil)
	return u
}

// asUsed reports whether the queue has the state that used left. Any other state fails the test.
func asUsed(s *teststack.Stack, u string) {
	s.T.Helper()
	list := s.Receive(u, object{"MaxNumberOfMessages": 10, "AttributeNames": []string{"All"}})
	if len(list) != 1 || list[0]["Body"] != "kept" || teststack.Nested(list[0], "Attributes")["ApproximateReceiveCount"] == "1" {
		s.T.Errorf("received %v", list)
	}
	a := teststack.Nested(s.Call("GetQueueAttributes", object{"QueueUrl": u, "AttributeNames": []string{"All"}}), "Attributes")
	if a["VisibilityTimeout"] != "0" {
		s.T.Errorf("attributes %v", a)
	}
}

// unseen makes the server respond as if a topic did not exist, in descriptions and in listings.
func unseen(topic string) func(topicd.Passing) topicd.Fault {
	missing := hide(topic)
	return func(p topicd.Passing) topicd.Fault {
		if _, ok := p.Message.(*Ydb_Scheme.ListDirectoryResponse); ok && p.Direction == topicd.FromServer {
			empty, err := anypb.New(&Ydb_Scheme.ListDirectoryResult{})
			if err != nil {
				return topicd.Fault{Err: err}
			}
			return topicd.Fault{Response: &Ydb_Scheme.ListDirectoryResponse{
				Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: empty},
			}}
		}
		return missing(p)
	}
}

// A topic that is briefly missing does not affect its queue. If it stays missing, the queue is
// removed, and is restored with its attributes and leases when the topic reappears.
func TestTopicOutOfSight(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		away     time.Duration
		orphaned bool
	}{"a moment": {time.Second, false}, "minutes": {10 * time.Minute, true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				u := used(s, "orders")
				journal := s.JournalPath("orders")
				show := s.Control.Intercept(unseen("/local/orders"))
				s.Control.KillSessions("/local/orders")
				for range 5 {
					s.Succeeds("ReceiveMessage", object{"QueueUrl": u}, 400, 503)
				}
				testcheck.Elapse(c.away)
				if s.Catalog.Has("orders") == c.orphaned {
					t.Errorf("orphaned: %v", !c.orphaned)
				}
				show()
				testcheck.Elapse(time.Minute)
				asUsed(s, u)
				testcheck.Elapse(2 * time.Hour)
				if s.DescribeYDBTopic(journal) == nil {
					t.Error("the journal was removed")
				}
				asUsed(s, u)
			})
		})
	}
}

// A queue whose consumer was dropped is restored in full, no matter who adds the consumer again.
func TestConsumerReturns(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	add := func(consumer string) func(*teststack.Stack) {
		return func(s *teststack.Stack) {
			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", AddConsumers: []*Ydb_Topic.Consumer{{Name: consumer}}})
		}
	}
	for name, c := range map[string]struct {
		consumer string
		restore  func(*teststack.Stack)
	}{
		"by the topic's owner": {teststack.DefaultConsumer, add(teststack.DefaultConsumer)},
		"by CreateQueue":       {teststack.DefaultConsumer, func(s *teststack.Stack) { s.CreateQueue("orders", nil) }},
		"not the default one":  {"audit", add("audit")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				u := used(s, "orders@"+c.consumer)
				s.Call("TagQueue", object{"QueueUrl": u, "Tags": object{"team": "a"}})
				leased := s.Receive(u, object{"VisibilityTimeout": 3 * 3600})
				before, _ := s.Catalog.Cached("orders@" + c.consumer)
				s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/orders", DropConsumers: []string{c.consumer}})
				for range 3 {
					testcheck.Elapse(time.Minute)
					s.Succeeds("ReceiveMessage", object{"QueueUrl": u}, 400, 503)
				}
				if s.Catalog.Has(before.Name) {
					t.Fatal("the queue is not orphaned")
				}
				c.restore(s)
				testcheck.Elapse(70 * time.Minute) // past the removal of orphaned journals, without a request
				if after, _ := s.Catalog.Cached(before.Name); !cmp.Equal(before, after) {
					t.Error(cmp.Diff(before, after))
				}
				if got := s.Receive(u, nil); len(got) != 0 {
					t.Errorf("received %v, which is leased or deleted", got)
				}
				if kept := ydb.KeptFor(s.DescribeYDBTopic("/local/orders"), c.consumer); kept < 4*24*time.Hour {
					t.Errorf("the topic keeps messages for %v, less than the retention period", kept)
				}
				s.Call("ChangeMessageVisibility", object{"QueueUrl": u, "ReceiptHandle": leased[0]["ReceiptHandle"], "VisibilityTimeout": 0})
				asUsed(s, u)
			})
		})
	}
}

// A directory at the path of a queue's topic is not the topic.
func TestDirectoryInPlaceOfATopic(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		used(s, "orders")
		journal := s.JournalPath("orders")
		s.DropYDBTopic("/local/orders")
		resp, err := s.Conn.Scheme().MakeDirectory(t.Context(), &Ydb_Scheme.MakeDirectoryRequest{Path: "/local/orders"})
		testcheck.Must(t, ydb.Operation(resp.GetOperation(), err, nil))
		testcheck.Elapse(5 * time.Minute)
		if s.Catalog.Has("orders") || s.Catalog.Errors() != nil {
			t.Errorf("the queue is there; troubles: %v", s.Catalog.Errors())
		}
		testcheck.Elapse(65 * time.Minute)
		if s.DescribeYDBTopic(journal) != nil {
			t.Error("the journal stays")
		}
	})
}

// The journal of a queue whose topic was dropped is removed an hour later. If the gateway
// that noticed has stopped, another one removes it.
func TestJournalIsDroppedAfterARestart(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, after := range map[string]int{"from records": 1000, "from a snapshot": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, teststack.Options{Catalog: func(o *catalog.Options) { o.SnapshotAfter = after }}, func(t *testing.T, s *teststack.Stack) {
				used(s, "orders")
				journal := s.JournalPath("orders")
				s.DropYDBTopic("/local/orders")
				testcheck.Elapse(5 * time.Minute)
				var removed atomic.Int64
				other, err := catalog.New(catalog.Options{
					Topics: s.Conn.Topics(), Scheme: s.Conn.Scheme(),
					Journals: oneJournal{journal, func(ctx context.Context) error {
						removed.Add(1)
						resp, err := s.Conn.Topics().DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: journal})
						return ydb.Operation(resp.GetOperation(), err, nil)
					}},
				})
				testcheck.Must(t, err)
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error, 1)
				s.StopCatalog() // the one that noticed
				go func() { done <- other.Run(ctx) }()
				testcheck.Elapse(30 * time.Minute)
				if removed.Load() > 0 {
					t.Error("the journal was removed too early")
				}
				testcheck.Elapse(2 * time.Hour)
				if n := removed.Load(); n != 1 {
					t.Errorf("the journal was removed %d times", n)
				}
				cancel()
				testcheck.Must(t, <-done)
			})
		})
	}
}

// oneJournal implements catalog.Journals for a database whose only queue has a journal already.
type oneJournal struct {
	path   string
	remove func(context.Context) error
}

func (j oneJournal) Create(context.Context, catalog.Queue) error       { return nil }
func (j oneJournal) Path(catalog.Queue) string                         { return j.path }
func (j oneJournal) Remove(ctx context.Context, _ catalog.Queue) error { return j.remove(ctx) }

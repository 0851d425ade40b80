package cluster_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// sendAndReceive passes one message through a queue.
func sendAndReceive(s *teststack.Stack, queueURL string) {
	s.T.Helper()
	s.Call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": "x"})
	if got := s.Receive(queueURL, nil); len(got) != 1 {
		s.T.Errorf("received %v", got)
	}
}

func TestQueueTakesTwoPathsAndFiveSchemaOperations(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("dir/first", nil)
		paths, operations := s.PathsBelow("/local"), s.Control.SchemaOperations()
		q := s.CreateQueue("dir/second", nil)
		created := len(s.PathsBelow("/local")) - len(paths)
		sendAndReceive(s, q)
		if used := len(s.PathsBelow("/local")) - len(paths); created != 2 || used != 2 {
			t.Errorf("the queue took %d paths when created and %d when used", created, used)
		}
		s.Call("DeleteQueue", object{"QueueUrl": q})
		if n := s.Control.SchemaOperations() - operations; n != 5 { // two creates, the consumer's stamp and two drops
			t.Errorf("creating and deleting took %d schema operations", n)
		}
		if left := s.PathsBelow("/local"); !slices.Equal(left, paths) {
			t.Errorf("left %q, want %q", left, paths)
		}
	})
}

func TestCreateQueueAtThePathLimit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for free := range 3 { // "dir/second" needs three paths
		t.Run(fmt.Sprint(free, " paths free"), func(t *testing.T) {
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				first := s.CreateQueue("a/first", nil)
				paths, operations := s.PathsBelow("/local"), s.Control.SchemaOperations()
				s.Control.SetQuotas(topicd.Quotas{Paths: len(paths) + free})
				for range 60 {
					s.WantError("CreateQueue", object{"QueueName": "dir/second"}, http.StatusForbidden, "paths count limit exceeded")
					testcheck.Elapse(10 * time.Second)
				}
				if n := s.Control.SchemaOperations() - operations; n > 15 {
					t.Errorf("60 requests in 10 minutes took %d schema operations", n)
				}
				if left, names := s.PathsBelow("/local"), s.QueueNames(); !slices.Equal(left, paths) || len(names) != 1 {
					t.Errorf("left the paths %q and the queues %q", left, names)
				}
				// The backoff neither delays a deletion nor outlasts it.
				s.Call("DeleteQueue", object{"QueueUrl": first})
				sendAndReceive(s, s.CreateQueue("dir/second", nil))
			})
		})
	}
}

func TestOversizedQueueDoesNotBlockSmallOnes(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		s.Control.SetQuotas(topicd.Quotas{Shards: 30})
		s.WantError("CreateQueue", object{"QueueName": "wide", "Attributes": object{"YdbMinActivePartitions": "50"}}, http.StatusForbidden, "OverLimit")
		sendAndReceive(s, s.CreateQueue("narrow", nil))
	})
}

// An adopted topic gets its journal at the first receive. While that fails, the open queue retries by itself.
func TestFailingJournalSparesTheSchemaQuota(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		breakJournal func(s *teststack.Stack) (repair func())
		limit        int
	}{
		"path limit": {func(s *teststack.Stack) func() {
			s.Control.SetQuotas(topicd.Quotas{Paths: len(s.PathsBelow("/local"))})
			return func() { s.Control.SetQuotas(topicd.Quotas{}) }
		}, 5},
		"other rejection": {func(s *teststack.Stack) func() {
			return s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Method == "CreateTopic" && p.Direction == topicd.FromClient {
					return topicd.Fault{Status: Ydb.StatusIds_GENERIC_ERROR}
				}
				return topicd.Fault{}
			})
		}, 15},
	} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue("first", nil)
				s.CreateYDBTopic("/local/adopted", 1, "ydb-sqs-consumer")
				s.Call("GetQueueUrl", object{"QueueName": "adopted"}) // Its consumer gets an availability period.
				repair, operations := c.breakJournal(s), s.Control.SchemaOperations()
				s.WantError("ReceiveMessage", object{"QueueUrl": s.QueueURL("adopted")}, http.StatusServiceUnavailable, "ServiceUnavailable")
				testcheck.Elapse(8 * time.Minute)
				if n := s.Control.SchemaOperations() - operations; n == 0 || n > c.limit {
					t.Errorf("%d schema operations in 8 minutes, want 1 to %d", n, c.limit)
				}
				repair()
				testcheck.Elapse(5 * time.Minute)
				sendAndReceive(s, s.QueueURL("adopted"))
				if s.DescribeYDBTopic(s.JournalPath("adopted")) == nil {
					t.Error("the journal is not in the shared directory")
				}
			})
		})
	}
}

func TestSchemaQuota(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("first", nil)
		// Under a serverless database's quota per minute, requests wait and succeed.
		s.Control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 30, Per: time.Minute}}})
		for i := range 20 {
			s.CreateQueue(fmt.Sprint("q", i), nil)
		}
		// With the daily quota spent they fail, and the gateway rarely asks again.
		s.Control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 1, Per: 24 * time.Hour}}})
		operations := s.Control.SchemaOperations()
		for range 20 {
			s.WantError("CreateQueue", object{"QueueName": "late"}, http.StatusServiceUnavailable, "quota of schema operations")
			testcheck.Elapse(10 * time.Second)
		}
		if n := s.Control.SchemaOperations() - operations; n > 10 {
			t.Errorf("%d schema operations", n)
		}
		sendAndReceive(s, s.QueueURL("first"))
		s.Control.SetQuotas(topicd.Quotas{})
		s.Call("DeleteQueue", object{"QueueUrl": s.QueueURL("first")})
		if s.DescribeYDBTopic("/local/first") != nil {
			t.Error("the backoff of creates held back a drop")
		}
		testcheck.Elapse(90 * time.Second)
		sendAndReceive(s, s.CreateQueue("late", nil))
	})
}

func TestDeleteQueueInAFullDatabase(t *testing.T) {
	t.Parallel()
	for name, hold := range map[string]time.Duration{"writes are held": time.Minute, "writes are rejected": 0} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
				backlog, other := s.CreateQueue("backlog", nil), s.CreateQueue("other", nil)
				sendAndReceive(s, backlog)
				journal := s.JournalPath("backlog")
				position := s.Catalog.Position()
				testcheck.Elapse(time.Minute)
				if err := s.Catalog.Writable(); err != nil || s.Catalog.Position() != position {
					t.Fatalf("a healthy gateway wrote %d records; Writable: %v", s.Catalog.Position()-position, err)
				}

				release := s.Control.ThrottleWrites("", hold)
				if s.Succeeds("SendMessage", object{"QueueUrl": backlog, "MessageBody": "x"}, http.StatusServiceUnavailable, http.StatusForbidden) {
					t.Fatal("the full database accepted a message")
				}
				testcheck.Elapse(15 * time.Second)
				for range 10 {
					if s.Catalog.Writable() == nil {
						t.Fatal("the full database counts as writable")
					}
					testcheck.Elapse(7 * time.Second)
				}
				s.Call("DeleteQueue", object{"QueueUrl": backlog})
				if s.DescribeYDBTopic("/local/backlog") != nil || s.DescribeYDBTopic(journal) != nil {
					t.Error("the topic or the journal still takes space")
				}

				release()
				testcheck.Elapse(20 * time.Second)
				testcheck.Must(t, s.Catalog.Writable())
				if names := s.QueueNames(); !slices.Equal(names, []string{"other"}) {
					t.Errorf("queues: %q", names)
				}
				sendAndReceive(s, other)
				sendAndReceive(s, s.CreateQueue("backlog", nil))
			})
		})
	}
}

// Without earlier traffic, the first DeleteQueue finds out that writes are held, and its retry succeeds.
func TestDeleteQueueIsTheFirstRequestInAFullDatabase(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Gateway: func(o *gateway.Options) { o.RequestTimeout = 10 * time.Second }}, func(t *testing.T, s *teststack.Stack) {
		q := object{"QueueUrl": s.CreateQueue("backlog", nil)}
		defer s.Control.FillDatabase()()
		s.WantError("DeleteQueue", q, http.StatusServiceUnavailable, "ServiceUnavailable")
		s.Call("DeleteQueue", q)
		if s.DescribeYDBTopic("/local/backlog") != nil {
			t.Error("the topic still takes space")
		}
	})
}

// A journal that takes longer to drop than the time allowed for the topic does not keep the name taken.
func TestSlowJournalRemoval(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", nil)
		sendAndReceive(s, q)
		journal := s.JournalPath("q")
		s.Control.Delay("DropTopic", 2, 1500*time.Millisecond)
		s.Call("DeleteQueue", object{"QueueUrl": q})
		if s.DescribeYDBTopic(journal) != nil {
			t.Error("the journal was not removed")
		}
		q = s.CreateQueue("q", nil)

		defer s.Control.Stall("DropTopic", "sqsgate", -1)()
		s.Call("DeleteQueue", object{"QueueUrl": q})
		s.WantError("CreateQueue", object{"QueueName": "q"}, http.StatusServiceUnavailable, "ServiceUnavailable")
	})
}

// Where the cluster has no availability periods, retention keeps a queue's messages. Another
// application's topic gets a longer one only on request.
func TestRetentionOfOtherApplicationsTopics(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Profile: topicd.Profile251}, func(t *testing.T, s *teststack.Stack) {
		retention := func(topic string) time.Duration { return s.DescribeYDBTopic(topic).GetRetentionPeriod().AsDuration() }
		s.CreateYDBTopic("/local/theirs", 1, "reader")
		before := retention("/local/theirs")
		theirs := s.CreateQueue("theirs", nil)
		s.CreateQueue("ours", nil)
		if got, ours := retention("/local/theirs"), retention("/local/ours"); got != before || ours != 97*time.Hour {
			t.Errorf("their topic keeps %v instead of %v; ours keeps %v", got, before, ours)
		}
		sendAndReceive(s, theirs)
		s.Call("SetQueueAttributes", object{"QueueUrl": theirs, "Attributes": object{"MessageRetentionPeriod": "172800"}})
		if got := retention("/local/theirs"); got != 49*time.Hour {
			t.Errorf("after a request for two days the topic keeps %v", got)
		}
	})
}

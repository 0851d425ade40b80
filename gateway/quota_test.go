package gateway_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// pathsBelow returns every path below a directory.
func (s *stack) pathsBelow(dir string) (paths []string) {
	s.t.Helper()
	var listing Ydb_Scheme.ListDirectoryResult
	resp, err := s.conn.Scheme().ListDirectory(s.t.Context(), &Ydb_Scheme.ListDirectoryRequest{Path: dir})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, &listing))
	for _, child := range listing.GetChildren() {
		p := path.Join(dir, child.GetName())
		paths = append(paths, p)
		if child.GetType() == Ydb_Scheme.Entry_DIRECTORY {
			paths = append(paths, s.pathsBelow(p)...)
		}
	}
	return paths
}

// wantError checks the status of a response and a phrase of its body.
func (s *stack) wantError(action string, params object, status int, phrase string) {
	s.t.Helper()
	got, err := s.send(s.t.Context(), s.request(action, params))
	testcheck.Must(s.t, err)
	if got.status != status || !strings.Contains(string(got.body), phrase) {
		s.t.Errorf("%s: %d %s, want %d with %q", action, got.status, got.body, status, phrase)
	}
}

// sendAndReceive passes one message through a queue.
func (s *stack) sendAndReceive(queueURL string) {
	s.t.Helper()
	s.call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": "x"})
	if got := s.messages(queueURL, nil); len(got) != 1 {
		s.t.Errorf("received %v", got)
	}
}

func TestQueueTakesTwoPathsAndFiveSchemaOperations(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("dir/first", nil)
		paths, operations := s.pathsBelow("/local"), s.control.SchemaOperations()
		q := s.create("dir/second", nil)
		created := len(s.pathsBelow("/local")) - len(paths)
		s.sendAndReceive(q)
		if used := len(s.pathsBelow("/local")) - len(paths); created != 2 || used != 2 {
			t.Errorf("the queue took %d paths when created and %d when used", created, used)
		}
		s.call("DeleteQueue", object{"QueueUrl": q})
		if n := s.control.SchemaOperations() - operations; n != 5 { // two creates, the consumer's stamp and two drops
			t.Errorf("creating and deleting took %d schema operations", n)
		}
		if left := s.pathsBelow("/local"); !slices.Equal(left, paths) {
			t.Errorf("left %q, want %q", left, paths)
		}
	})
}

func TestCreateQueueAtThePathLimit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for free := range 3 { // "dir/second" needs three paths
		t.Run(fmt.Sprint(free, " paths free"), func(t *testing.T) {
			inBubble(t, parts{}, func(t *testing.T, s *stack) {
				first := s.create("a/first", nil)
				paths, operations := s.pathsBelow("/local"), s.control.SchemaOperations()
				s.control.SetQuotas(topicd.Quotas{Paths: len(paths) + free})
				for range 60 {
					s.wantError("CreateQueue", object{"QueueName": "dir/second"}, http.StatusForbidden, "paths count limit exceeded")
					testcheck.Elapse(10 * time.Second)
				}
				if n := s.control.SchemaOperations() - operations; n > 15 {
					t.Errorf("60 requests in 10 minutes took %d schema operations", n)
				}
				if left, names := s.pathsBelow("/local"), s.queueNames(); !slices.Equal(left, paths) || len(names) != 1 {
					t.Errorf("left the paths %q and the queues %q", left, names)
				}
				// The backoff neither delays a deletion nor outlasts it.
				s.call("DeleteQueue", object{"QueueUrl": first})
				s.sendAndReceive(s.create("dir/second", nil))
			})
		})
	}
}

func TestOversizedQueueDoesNotBlockSmallOnes(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(_ *testing.T, s *stack) {
		s.control.SetQuotas(topicd.Quotas{Shards: 30})
		s.wantError("CreateQueue", object{"QueueName": "wide", "Attributes": object{"YdbMinActivePartitions": "50"}}, http.StatusForbidden, "OverLimit")
		s.sendAndReceive(s.create("narrow", nil))
	})
}

// An adopted topic gets its journal at the first receive. While that fails, the open queue retries by itself.
func TestFailingJournalSparesTheSchemaQuota(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		breakJournal func(s *stack) (repair func())
		limit        int
	}{
		"path limit": {func(s *stack) func() {
			s.control.SetQuotas(topicd.Quotas{Paths: len(s.pathsBelow("/local"))})
			return func() { s.control.SetQuotas(topicd.Quotas{}) }
		}, 5},
		"other rejection": {func(s *stack) func() {
			return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
				if p.Method == "CreateTopic" && p.Direction == topicd.FromClient {
					return topicd.Fault{Status: Ydb.StatusIds_GENERIC_ERROR}
				}
				return topicd.Fault{}
			})
		}, 15},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, parts{}, func(t *testing.T, s *stack) {
				s.create("first", nil)
				s.makeTopic("/local/adopted", 1, "ydb-sqs-consumer")
				s.call("GetQueueUrl", object{"QueueName": "adopted"}) // Its consumer gets an availability period.
				repair, operations := c.breakJournal(s), s.control.SchemaOperations()
				s.wantError("ReceiveMessage", object{"QueueUrl": s.urlOf("adopted")}, http.StatusServiceUnavailable, "ServiceUnavailable")
				testcheck.Elapse(8 * time.Minute)
				if n := s.control.SchemaOperations() - operations; n == 0 || n > c.limit {
					t.Errorf("%d schema operations in 8 minutes, want 1 to %d", n, c.limit)
				}
				repair()
				testcheck.Elapse(5 * time.Minute)
				s.sendAndReceive(s.urlOf("adopted"))
				if s.describe(s.journalOf("adopted")) == nil {
					t.Error("the journal is not in the shared directory")
				}
			})
		})
	}
}

func TestSchemaQuota(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("first", nil)
		// Under a serverless database's quota per minute, requests wait and succeed.
		s.control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 30, Per: time.Minute}}})
		for i := range 20 {
			s.create(fmt.Sprint("q", i), nil)
		}
		// With the daily quota spent they fail, and the gateway rarely asks again.
		s.control.SetQuotas(topicd.Quotas{SchemaOperations: []topicd.RateLimit{{Count: 1, Per: 24 * time.Hour}}})
		operations := s.control.SchemaOperations()
		for range 20 {
			s.wantError("CreateQueue", object{"QueueName": "late"}, http.StatusServiceUnavailable, "quota of schema operations")
			testcheck.Elapse(10 * time.Second)
		}
		if n := s.control.SchemaOperations() - operations; n > 10 {
			t.Errorf("%d schema operations", n)
		}
		s.sendAndReceive(s.urlOf("first"))
		s.control.SetQuotas(topicd.Quotas{})
		s.call("DeleteQueue", object{"QueueUrl": s.urlOf("first")})
		if s.describe("/local/first") != nil {
			t.Error("the backoff of creates held back a drop")
		}
		testcheck.Elapse(90 * time.Second)
		s.sendAndReceive(s.create("late", nil))
	})
}

func TestDeleteQueueInAFullDatabase(t *testing.T) {
	t.Parallel()
	for name, hold := range map[string]time.Duration{"writes are held": time.Minute, "writes are rejected": 0} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, parts{}, func(t *testing.T, s *stack) {
				backlog, other := s.create("backlog", nil), s.create("other", nil)
				s.sendAndReceive(backlog)
				journal := s.journalOf("backlog")
				position := s.catalog.Position()
				testcheck.Elapse(time.Minute)
				if err := s.catalog.Writable(); err != nil || s.catalog.Position() != position {
					t.Fatalf("a healthy gateway wrote %d records; Writable: %v", s.catalog.Position()-position, err)
				}

				release := s.control.ThrottleWrites("", hold)
				if s.attempt("SendMessage", object{"QueueUrl": backlog, "MessageBody": "x"}, http.StatusServiceUnavailable, http.StatusForbidden) {
					t.Fatal("the full database accepted a message")
				}
				testcheck.Elapse(15 * time.Second)
				for range 10 {
					if s.catalog.Writable() == nil {
						t.Fatal("the full database counts as writable")
					}
					testcheck.Elapse(7 * time.Second)
				}
				s.call("DeleteQueue", object{"QueueUrl": backlog})
				if s.describe("/local/backlog") != nil || s.describe(journal) != nil {
					t.Error("the topic or the journal still takes space")
				}

				release()
				testcheck.Elapse(20 * time.Second)
				testcheck.Must(t, s.catalog.Writable())
				if names := s.queueNames(); !slices.Equal(names, []string{"other"}) {
					t.Errorf("queues: %q", names)
				}
				s.sendAndReceive(other)
				s.sendAndReceive(s.create("backlog", nil))
			})
		})
	}
}

// Without earlier traffic, the first DeleteQueue finds out that writes are held, and its retry succeeds.
func TestDeleteQueueIsTheFirstRequestInAFullDatabase(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{gateway: func(o *gateway.Options) { o.RequestTimeout = 10 * time.Second }}, func(t *testing.T, s *stack) {
		q := object{"QueueUrl": s.create("backlog", nil)}
		defer s.control.FillDatabase()()
		s.wantError("DeleteQueue", q, http.StatusServiceUnavailable, "ServiceUnavailable")
		s.call("DeleteQueue", q)
		if s.describe("/local/backlog") != nil {
			t.Error("the topic still takes space")
		}
	})
}

// A journal that takes longer to drop than the time allowed for the topic does not keep the name taken.
func TestSlowJournalRemoval(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		q := s.create("q", nil)
		s.sendAndReceive(q)
		journal := s.journalOf("q")
		s.control.Delay("DropTopic", 2, 1500*time.Millisecond)
		s.call("DeleteQueue", object{"QueueUrl": q})
		if s.describe(journal) != nil {
			t.Error("the journal was not removed")
		}
		q = s.create("q", nil)

		defer s.control.Stall("DropTopic", "sqsgate", -1)()
		s.call("DeleteQueue", object{"QueueUrl": q})
		s.wantError("CreateQueue", object{"QueueName": "q"}, http.StatusServiceUnavailable, "ServiceUnavailable")
	})
}

// Where the cluster has no availability periods, retention keeps a queue's messages. Another
// application's topic gets a longer one only on request.
func TestRetentionOfOtherApplicationsTopics(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{profile: topicd.Profile251}, func(t *testing.T, s *stack) {
		retention := func(topic string) time.Duration { return s.describe(topic).GetRetentionPeriod().AsDuration() }
		s.makeTopic("/local/theirs", 1, "reader")
		before := retention("/local/theirs")
		theirs := s.create("theirs", nil)
		s.create("ours", nil)
		if got, ours := retention("/local/theirs"), retention("/local/ours"); got != before || ours != 97*time.Hour {
			t.Errorf("their topic keeps %v instead of %v; ours keeps %v", got, before, ours)
		}
		s.sendAndReceive(theirs)
		s.call("SetQueueAttributes", object{"QueueUrl": theirs, "Attributes": object{"MessageRetentionPeriod": "172800"}})
		if got := retention("/local/theirs"); got != 49*time.Hour {
			t.Errorf("after a request for two days the topic keeps %v", got)
		}
	})
}

package mixed_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const (
	suffixed    = "jobs@c.fifo"
	needsFIFO   = "Set the attribute FifoQueue to true"
	skippedPart = "part of a declaration conflicts"
)

// wantType checks whether the queue jobs@c.fifo is a FIFO queue.
func wantType(s *teststack.Stack, fifo bool) {
	s.T.Helper()
	if got := s.QueueAttributes(suffixed)["FifoQueue"] == "true"; got != fifo {
		s.T.Errorf("the queue is a FIFO queue: %v, want %v", got, fifo)
	}
}

// loseConsumer drops the consumer of a queue, as another application would, and waits until the queue is orphaned.
func loseConsumer(s *teststack.Stack, queue string) {
	s.T.Helper()
	q := s.CatalogEntry(queue)
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: q.Topic, DropConsumers: []string{q.Consumer}})
	for i := 0; i < 10 && s.Catalog.Has(queue); i++ {
		_, _ = s.Catalog.Check(s.T.Context(), queue) // It fails while the consumer is missing.
		testcheck.Elapse(10 * time.Second)
	}
	if s.Catalog.Has(queue) {
		s.T.Fatalf("the queue %s is still listed", queue)
	}
}

func TestNewQueueWithTheFIFOSuffixIsAFIFOQueue(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*teststack.Stack){
		"no topic":    func(*teststack.Stack) {},
		"no consumer": func(s *teststack.Stack) { s.CreateYDBTopic("/local/jobs", 1) },
		"a consumer":  func(s *teststack.Stack) { s.CreateYDBTopic("/local/jobs", 1, "c.fifo") },
		"a deleted standard queue": func(s *teststack.Stack) {
			s.StoreQueue(suffixed)
			s.Call("DeleteQueue", object{"QueueUrl": suffixed})
		},
	} {
		t.Run(name, func(t *testing.T) {
			teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
				prepare(s)
				s.WantError("CreateQueue", object{"QueueName": suffixed}, http.StatusBadRequest, needsFIFO)
				s.WantError("CreateQueue", object{"QueueName": suffixed, "Attributes": object{"FifoQueue": "false"}},
					http.StatusBadRequest, "FifoQueue")
				query := url.Values{"Action": {"CreateQueue"}, "QueueName": {suffixed}}
				if got := s.CallQuery("/", query); got.Status != http.StatusBadRequest {
					t.Errorf("the Query protocol returns %+v", got)
				}
				if got := s.QueueNames(); len(got) > 0 {
					t.Fatalf("the rejected requests have created %q", got)
				}

				s.Declare(teststack.DeclaredQueue(suffixed, nil))
				s.WriteRecords("/local/jobs", 0, "app", teststack.TextRecord("created"), teststack.TextRecord("paid"))
				wantInOrder(s, s.QueueURL(suffixed), "created", "paid")
			})
		})
	}
}

func TestChangefeedQueueWithTheFIFOSuffixIsAFIFOQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
		const name = "orders/feed@c.fifo"
		s.AddChangefeed("/local/orders/feed")
		s.WantError("CreateQueue", object{"QueueName": name}, http.StatusBadRequest, needsFIFO)
		s.Declare(teststack.DeclaredQueue(name, nil))
		wantDefaultGroup(s, s.QueueURL(name), "single")
	})
}

func TestStandardQueueWithTheFIFOSuffixKeepsItsType(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		// A FIFO queue could have these shards only with another DeduplicationScope.
		implied := teststack.DeclaredQueue(suffixed, teststack.Attributes{"YdbShards": "2", "VisibilityTimeout": "8"})
		if err := s.TryDeclare(implied); err == nil || !strings.Contains(err.Error(), "DeduplicationScope") {
			t.Fatalf("declaring a new FIFO queue: %v", err)
		}

		exported := teststack.Attributes{"FifoQueue": "false", "YdbShards": "2", "VisibilityTimeout": "7"}
		s.Declare(teststack.DeclaredQueue(suffixed, exported))
		exported["VisibilityTimeout"] = "30"
		s.Declare(teststack.DeclaredQueue(suffixed, exported))
		s.WantStoredAttribute(suffixed, "VisibilityTimeout", "30")

		if got := s.ReviewDeclarations(implied, ""); len(got) > 0 {
			t.Errorf("the review warns: %q", got)
		}
		s.Declare(implied)
		s.WantStoredAttribute(suffixed, "VisibilityTimeout", "8")
		if got := log.Lines(skippedPart); len(got) > 0 {
			t.Errorf("the log warns: %q", got)
		}

		s.Declare(teststack.DeclaredQueue(suffixed, teststack.Attributes{"ContentBasedDeduplication": "true"}))
		if got := log.Lines(skippedPart, "skipped=FifoQueue"); len(got) != 1 {
			t.Errorf("an attribute of FIFO queues causes the warnings %q", got)
		}

		s.WantError("CreateQueue", object{"QueueName": suffixed, "Attributes": object{"FifoQueue": "true"}},
			http.StatusBadRequest, "attribute FifoQueue")
		s.Send(s.CreateQueue(suffixed, nil), "without a group")
		s.WantDrained(suffixed, "without a group")
	})
}

func TestDeclarationMakesNoOtherFIFONameStandard(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"jobs.fifo", "jobs.fifo@c", "jobs.fifo@c.fifo"} {
			standard := teststack.DeclaredQueue(name, teststack.Attributes{"FifoQueue": "false"})
			if err := s.TryDeclare(standard); err == nil {
				t.Errorf("%s was declared as a standard queue", name)
			}
		}
	})
}

func TestStandardQueueWithTheFIFOSuffixReturnsWithItsConsumer(t *testing.T) {
	t.Parallel()
	for name, restore := range map[string]func(*teststack.Stack){
		"CreateQueue":          func(s *teststack.Stack) { s.CreateQueue(suffixed, nil) },
		"declaration":          func(s *teststack.Stack) { s.Declare(teststack.DeclaredQueue(suffixed, nil)) },
		"auto_create_consumer": func(s *teststack.Stack) { s.Call("GetQueueUrl", object{"QueueName": suffixed}) },
	} {
		t.Run(name, func(t *testing.T) {
			opts := teststack.Options{Log: new(testcheck.Log), Catalog: teststack.AutoCreateConsumers}
			teststack.Run(t, opts, func(_ *testing.T, s *teststack.Stack) {
				s.CreateYDBTopic("/local/jobs", 1)
				s.StoreQueue(suffixed)
				setOne(s, suffixed, "VisibilityTimeout", "7")
				loseConsumer(s, suffixed)

				restore(s)
				wantType(s, false)
				s.WantStoredAttribute(suffixed, "VisibilityTimeout", "7")
			})
		})
	}
}

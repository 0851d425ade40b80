package operations_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// In each test of this file, one condition alone keeps a declared period from expiring messages.

func TestBacklogAnywhereInAChainOfSourcesKeepsThePeriod(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		chain := []string{"dead", "first", "second", "third", "fourth"}
		s.CreateQueue("dead", object{"MessageRetentionPeriod": "3600"})
		for i, source := range chain[1:] {
			s.CreateQueue(source, teststack.RedriveTo(chain[i]))
		}

		shorter := teststack.DeclaredQueue("dead", teststack.Attributes{"MessageRetentionPeriod": "60"})
		for _, source := range chain[1:] {
			s.Send(s.QueueURL(source), "old")
			testcheck.Elapse(10 * time.Second)

			s.Declare(shorter)
			s.WantStoredAttribute("dead", "MessageRetentionPeriod", "3600")
			s.WantDrained(source, "old")
		}

		s.Declare(shorter)
		s.WantStoredAttribute("dead", "MessageRetentionPeriod", "60")
	})
}

// A dead letter reaches every queue on the topic of its target.
func TestBacklogOfANeighborsSourceKeepsThePeriod(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("dead", nil)
		s.CreateQueue("dead@audit", object{"MessageRetentionPeriod": "3600"})
		s.Send(s.CreateQueue("jobs", teststack.RedriveTo("dead")), "old")
		testcheck.Elapse(10 * time.Second)

		s.Declare(teststack.DeclaredQueue("dead@audit", teststack.Attributes{"MessageRetentionPeriod": "60"}))
		s.WantStoredAttribute("dead@audit", "MessageRetentionPeriod", "3600")
	})
}

func TestEarlyReceiveGetsThePeriodDeclaredUnderAnotherName(t *testing.T) {
	t.Parallel()
	d := teststack.DeclaredQueue("q@"+teststack.DefaultConsumer, teststack.Attributes{"MessageRetentionPeriod": fortnight})
	starting := teststack.Options{Gateway: func(o *gateway.Options) { o.Declarations = d.Queues }}
	teststack.RunWithExistingTopic(t, starting, func(_ *testing.T, s *teststack.Stack) {
		s.WantDrained("q", "old", "new")
	})
}

func TestFoundQueueKeepsTheGuardOnceItIsUsed(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(s *teststack.Stack){
		"received from": func(s *teststack.Stack) { s.Receive("q", object{"VisibilityTimeout": 1}) },
		"given a period": func(s *teststack.Stack) {
			s.Call("SetQueueAttributes", object{"QueueUrl": "q", "Attributes": object{"MessageRetentionPeriod": "3600"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			teststack.RunWithExistingTopic(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) {
				use(s)
				testcheck.Elapse(2 * time.Minute)

				s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{"MessageRetentionPeriod": "60"}))
				if got := s.Drain("q"); !slices.Contains(got, "new") {
					t.Errorf("the queue delivers %q, want the message that the declared period would expire", got)
				}
			})
		})
	}
}

// The releases without flat journals kept the journal elsewhere, so its absence does not show that a queue is unused.
func TestQueueOfAnEarlyReleaseIsNeverUntouched(t *testing.T) {
	t.Parallel()
	teststack.RunWithExistingTopic(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q, err := s.Catalog.Get(t.Context(), "q")
		testcheck.Must(t, err)

		for _, flat := range []bool{true, false} {
			q.FlatJournal = flat
			if got := s.Catalog.IsUntouched(t.Context(), &q); got != flat {
				t.Errorf("with FlatJournal %t, got %t", flat, got)
			}
		}
	})
}

// The check of the source is held open until its old message has become a dead letter.
func TestDeadLetterThatMovesDuringTheCheckKeepsThePeriod(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateQueue("dead", object{"MessageRetentionPeriod": "3600"})
		jobs := s.CreateQueue("jobs", teststack.RedriveTo("dead"))
		s.Send(jobs, "old")
		s.Receive(jobs, object{"VisibilityTimeout": 0})
		testcheck.Elapse(10 * time.Second)

		var held atomic.Bool
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if strings.HasPrefix(p.Method, "Describe") && p.Path == "/local/jobs" && !held.Swap(true) {
				return topicd.Fault{Delay: 2 * time.Second}
			}
			return topicd.Fault{}
		})
		var declaring sync.WaitGroup
		declaring.Go(func() {
			s.Declare(teststack.DeclaredQueue("dead", teststack.Attributes{"MessageRetentionPeriod": "60"}))
		})
		testcheck.Elapse(100 * time.Millisecond)
		s.FailAll(jobs)
		declaring.Wait()

		s.WantStoredAttribute("dead", "MessageRetentionPeriod", "3600")
		s.WantDrained("dead", "old")
	})
}

func TestBacklogInEachPartitionOfEachSourceKeepsThePeriod(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		const partitions = 2
		queues := []string{"dead", "a", "b"}
		for _, name := range queues {
			s.CreateYDBTopic("/local/"+name, partitions, teststack.DefaultConsumer)
		}
		s.Declare(teststack.DeclaredQueue("dead", teststack.Attributes{"MessageRetentionPeriod": "3600"}))
		for _, source := range queues[1:] {
			s.Declare(teststack.DeclaredQueue(source, teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("dead", 1)}))
		}

		shorter := teststack.DeclaredQueue("dead", teststack.Attributes{"MessageRetentionPeriod": "60"})
		for _, name := range queues {
			for partition := range int64(partitions) {
				s.WriteRecords("/local/"+name, partition, fmt.Sprint("shop-", partition), teststack.TextRecord("old"))
				testcheck.Elapse(10 * time.Second)

				s.Declare(shorter)
				s.WantStoredAttribute("dead", "MessageRetentionPeriod", "3600")
				s.WantDrained(name, "old")
			}
		}

		s.Declare(shorter)
		s.WantStoredAttribute("dead", "MessageRetentionPeriod", "60")
	})
}

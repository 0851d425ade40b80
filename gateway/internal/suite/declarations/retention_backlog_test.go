package declarations_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// In each test of this file, one condition alone keeps a declared period from expiring messages.

func TestBacklogAnywhereInAChainOfSourcesKeepsThePeriod(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		chain := []string{"dead", "first", "second", "third", "fourth"}
		s.Create("dead", object{teststack.RetentionPeriod: "3600"})
		for i, source := range chain[1:] {
			s.Create(source, teststack.RedriveTo(chain[i]))
		}

		shorter := teststack.DeclaredQueue("dead", teststack.Settings{teststack.RetentionPeriod: "60"})
		for _, source := range chain[1:] {
			s.SendBodies(s.URLOf(source), "old")
			testcheck.Elapse(10 * time.Second)

			s.MustDeclare(shorter)
			s.WantAttribute("dead", teststack.RetentionPeriod, "3600")
			s.WantBodies(source, "old")
		}

		s.MustDeclare(shorter)
		s.WantAttribute("dead", teststack.RetentionPeriod, "60")
	})
}

// A dead letter reaches every queue on the topic of its target.
func TestBacklogOfANeighborsSourceKeepsThePeriod(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.Create("dead", nil)
		s.Create("dead@audit", object{teststack.RetentionPeriod: "3600"})
		s.SendBodies(s.Create("jobs", teststack.RedriveTo("dead")), "old")
		testcheck.Elapse(10 * time.Second)

		s.MustDeclare(teststack.DeclaredQueue("dead@audit", teststack.Settings{teststack.RetentionPeriod: "60"}))
		s.WantAttribute("dead@audit", teststack.RetentionPeriod, "3600")
	})
}

func TestEarlyReceiveDoesNotShortenThePeriodOfAQueueThatMayBeInUse(t *testing.T) {
	t.Parallel()
	d := teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: "60"})
	starting := teststack.Parts{Gateway: func(o *gateway.Options) { o.Declarations = d.Queues }}

	for name, use := range map[string]func(s *teststack.Stack){
		"target of a redrive policy": func(s *teststack.Stack) {
			s.MustDeclare(teststack.DeclaredQueue("jobs", teststack.Settings{"RedrivePolicy": teststack.DeclaredRedrive("q")}))
		},
		"target of a subscription": func(s *teststack.Stack) { s.MustDeclare(teststack.DeclaredSubscription("t", nil)) },
		"journal in doubt": func(s *teststack.Stack) {
			restore := s.RejectJournal("q", Ydb.StatusIds_UNAUTHORIZED)
			defer restore()

			// The receive decides on the declared period, whether or not it can then open the queue.
			_, err := s.Send(s.T.Context(), s.Request("ReceiveMessage", object{"QueueUrl": "q", "VisibilityTimeout": 0}))
			testcheck.Must(s.T, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			teststack.WithHistory(t, starting, func(_ *testing.T, s *teststack.Stack) {
				testcheck.Elapse(2 * time.Minute)
				use(s)
				s.WantDrained("q", "new")
			})
		})
	}
}

func TestEarlyReceiveGetsThePeriodDeclaredUnderAnotherName(t *testing.T) {
	t.Parallel()
	d := teststack.DeclaredQueue("q@"+teststack.DefaultConsumer, teststack.Settings{teststack.RetentionPeriod: teststack.Fortnight})
	starting := teststack.Parts{Gateway: func(o *gateway.Options) { o.Declarations = d.Queues }}
	teststack.WithHistory(t, starting, func(_ *testing.T, s *teststack.Stack) {
		s.WantDrained("q", "old", "new")
	})
}

func TestFoundQueueKeepsTheGuardOnceItIsUsed(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(s *teststack.Stack){
		"received from": func(s *teststack.Stack) { s.Messages(s.URLOf("q"), object{"VisibilityTimeout": 1}) },
		"given a period": func(s *teststack.Stack) {
			s.Call("SetQueueAttributes", object{"QueueUrl": "q", "Attributes": object{teststack.RetentionPeriod: "3600"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			teststack.WithHistory(t, teststack.Parts{}, func(_ *testing.T, s *teststack.Stack) {
				use(s)
				testcheck.Elapse(2 * time.Minute)

				s.MustDeclare(teststack.DeclaredQueue("q", teststack.Settings{teststack.RetentionPeriod: "60"}))
				s.WantDrained("q", "new")
			})
		})
	}
}

// The releases without flat journals kept the journal elsewhere, so its absence does not show that a queue is unused.
func TestQueueOfAnEarlyReleaseIsNeverOnlyFound(t *testing.T) {
	t.Parallel()
	teststack.WithHistory(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		q, err := s.Catalog.Get(t.Context(), "q")
		testcheck.Must(t, err)

		for _, flat := range []bool{true, false} {
			q.FlatJournal = flat
			if got, err := s.Catalog.CheckOnlyFound(t.Context(), &q); got != flat || err != nil {
				t.Errorf("with FlatJournal %t, got %t, %v", flat, got, err)
			}
		}
	})
}

// The check of the source is held open until its old message has become a dead letter.
func TestDeadLetterThatMovesDuringTheCheckKeepsThePeriod(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
		s.Create("dead", object{teststack.RetentionPeriod: "3600"})
		jobs := s.Create("jobs", teststack.RedriveTo("dead"))
		s.SendBodies(jobs, "old")
		s.Messages(jobs, object{"VisibilityTimeout": 0})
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
			s.MustDeclare(teststack.DeclaredQueue("dead", teststack.Settings{teststack.RetentionPeriod: "60"}))
		})
		testcheck.Elapse(100 * time.Millisecond)
		s.FailAll(jobs)
		declaring.Wait()

		s.WantAttribute("dead", teststack.RetentionPeriod, "3600")
		s.WantBodies("dead", "old")
	})
}

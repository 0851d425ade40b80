package gateway_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// In each test of this file, one condition alone keeps a declared period from expiring messages.

func TestBacklogAnywhereInAChainOfSourcesKeepsThePeriod(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		chain := []string{"dead", "first", "second", "third", "fourth"}
		s.create("dead", object{retentionPeriod: "3600"})
		for i, source := range chain[1:] {
			s.create(source, redriveTo(chain[i]))
		}

		shorter := declaredQueue("dead", settings{retentionPeriod: "60"})
		for _, source := range chain[1:] {
			s.sendBodies(s.urlOf(source), "old")
			testcheck.Elapse(10 * time.Second)

			s.mustDeclare(shorter)
			s.wantAttribute("dead", retentionPeriod, "3600")
			s.wantBodies(source, "old")
		}

		s.mustDeclare(shorter)
		s.wantAttribute("dead", retentionPeriod, "60")
	})
}

// A dead letter reaches every queue on the topic of its target.
func TestBacklogOfANeighborsSourceKeepsThePeriod(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		s.create("dead", nil)
		s.create("dead@audit", object{retentionPeriod: "3600"})
		s.sendBodies(s.create("jobs", redriveTo("dead")), "old")
		testcheck.Elapse(10 * time.Second)

		s.mustDeclare(declaredQueue("dead@audit", settings{retentionPeriod: "60"}))
		s.wantAttribute("dead@audit", retentionPeriod, "3600")
	})
}

func TestEarlyReceiveDoesNotShortenThePeriodOfAQueueThatMayBeInUse(t *testing.T) {
	t.Parallel()
	d := declaredQueue("q", settings{retentionPeriod: "60"})
	starting := parts{gateway: func(o *gateway.Options) { o.Declarations = d.queues }}

	for name, use := range map[string]func(s *stack){
		"target of a redrive policy": func(s *stack) {
			s.mustDeclare(declaredQueue("jobs", settings{"RedrivePolicy": declaredRedrive("q")}))
		},
		"target of a subscription": func(s *stack) { s.mustDeclare(declaredSubscription("t", nil)) },
		"journal in doubt": func(s *stack) {
			restore := s.rejectJournal("q", Ydb.StatusIds_UNAUTHORIZED)
			defer restore()

			// The receive decides on the declared period, whether or not it can then open the queue.
			_, err := s.send(s.t.Context(), s.request("ReceiveMessage", object{"QueueUrl": "q", "VisibilityTimeout": 0}))
			testcheck.Must(s.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withHistory(t, starting, func(_ *testing.T, s *stack) {
				testcheck.Elapse(2 * time.Minute)
				use(s)
				s.wantDrained("q", "new")
			})
		})
	}
}

func TestEarlyReceiveGetsThePeriodDeclaredUnderAnotherName(t *testing.T) {
	t.Parallel()
	d := declaredQueue("q@"+defaultConsumer, settings{retentionPeriod: fortnight})
	starting := parts{gateway: func(o *gateway.Options) { o.Declarations = d.queues }}
	withHistory(t, starting, func(_ *testing.T, s *stack) {
		s.wantDrained("q", "old", "new")
	})
}

func TestFoundQueueKeepsTheGuardOnceItIsUsed(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(s *stack){
		"received from": func(s *stack) { s.messages(s.urlOf("q"), object{"VisibilityTimeout": 1}) },
		"given a period": func(s *stack) {
			s.call("SetQueueAttributes", object{"QueueUrl": "q", "Attributes": object{retentionPeriod: "3600"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withHistory(t, parts{}, func(_ *testing.T, s *stack) {
				use(s)
				testcheck.Elapse(2 * time.Minute)

				s.mustDeclare(declaredQueue("q", settings{retentionPeriod: "60"}))
				s.wantDrained("q", "new")
			})
		})
	}
}

// The releases without flat journals kept the journal elsewhere, so its absence does not show that a queue is unused.
func TestQueueOfAnEarlyReleaseIsNeverOnlyFound(t *testing.T) {
	t.Parallel()
	withHistory(t, parts{}, func(t *testing.T, s *stack) {
		q, err := s.catalog.Get(t.Context(), "q")
		testcheck.Must(t, err)

		for _, flat := range []bool{true, false} {
			q.FlatJournal = flat
			if got, err := s.catalog.CheckOnlyFound(t.Context(), &q); got != flat || err != nil {
				t.Errorf("with FlatJournal %t, got %t, %v", flat, got, err)
			}
		}
	})
}

// The check of the source is held open until its old message has become a dead letter.
func TestDeadLetterThatMovesDuringTheCheckKeepsThePeriod(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		s.create("dead", object{retentionPeriod: "3600"})
		jobs := s.create("jobs", redriveTo("dead"))
		s.sendBodies(jobs, "old")
		s.messages(jobs, object{"VisibilityTimeout": 0})
		testcheck.Elapse(10 * time.Second)

		var held atomic.Bool
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if strings.HasPrefix(p.Method, "Describe") && p.Path == "/local/jobs" && !held.Swap(true) {
				return topicd.Fault{Delay: 2 * time.Second}
			}
			return topicd.Fault{}
		})
		var declaring sync.WaitGroup
		declaring.Go(func() { s.mustDeclare(declaredQueue("dead", settings{retentionPeriod: "60"})) })
		testcheck.Elapse(100 * time.Millisecond)
		s.failAll(jobs)
		declaring.Wait()

		s.wantAttribute("dead", retentionPeriod, "3600")
		s.wantBodies("dead", "old")
	})
}

package worker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

var errDown = errors.New("the database is down")

// database is the dependency of a handler. It is down until a test sets up.
type database struct {
	up    atomic.Bool
	calls atomic.Int64
	bulkCalls
}

// store records batch in bulkCalls, or returns Wait.
func (db *database) store(ctx context.Context, batch []worker.Message) worker.Outcome {
	db.calls.Add(1)
	if !db.up.Load() {
		return worker.Wait(errDown)
	}
	return db.taking(0)(ctx, batch)[0]
}

// handlerKinds give options each kind of handler, with one outcome for the whole call.
var handlerKinds = map[string]func(*worker.Options, func(context.Context, []worker.Message) worker.Outcome){
	"Handler": func(o *worker.Options, handle func(context.Context, []worker.Message) worker.Outcome) {
		o.Handler = func(ctx context.Context, m worker.Message) worker.Outcome { return handle(ctx, []worker.Message{m}) }
	},
	"BatchHandler": func(o *worker.Options, handle func(context.Context, []worker.Message) worker.Outcome) {
		o.BatchHandler = func(ctx context.Context, batch []worker.Message) (int, worker.Outcome) {
			if outcome := handle(ctx, batch); outcome != worker.Ack() {
				return 0, outcome
			}
			return len(batch), worker.Ack()
		}
	},
	"BulkHandler": func(o *worker.Options, handle func(context.Context, []worker.Message) worker.Outcome) {
		o.BulkSize = 20
		o.BulkHandler = func(ctx context.Context, batch []worker.Message) []worker.Outcome {
			return all(batch, handle(ctx, batch))
		}
	},
}

// forEachHandlerAndQueue gives test the options of a Worker for a new queue, whose handler stores in db.
func forEachHandlerAndQueue(t *testing.T, test func(t *testing.T, s *stack, o worker.Options, db *database)) {
	t.Helper()
	t.Parallel()
	for kind, setHandler := range handlerKinds {
		for _, q := range queueKinds {
			bubbleCase(t, fmt.Sprint(kind, "/", q.name, "/", 2*q.maxReceives), func(t *testing.T, s *stack) {
				db := new(database)
				o := worker.Options{QueueURL: s.createLimited(q.name, 2*q.maxReceives), Concurrency: 2}
				setHandler(&o, db.store)
				test(t, s, o, db)
			})
		}
	}
}

// The pauses are longer than the time limit, and the outage outlasts a lease.
func TestOutageCostsNoAttempt(t *testing.T) {
	forEachHandlerAndQueue(t, func(t *testing.T, s *stack, o worker.Options, db *database) {
		const messages, groups = 60, 30
		s.sendInTurns(o.QueueURL, messages, groups)
		o.HandlerTimeout = time.Second
		r := s.run(o)
		testcheck.Sleep(5500 * time.Millisecond)
		earlier := db.calls.Load()
		testcheck.Sleep(40 * time.Second)

		if calls := db.calls.Load() - earlier; calls < 38 || calls > 44 {
			t.Errorf("%d calls in 40 seconds, want one per second, and one for each open long poll", calls)
		}
		if logged := r.log.Count("WARN", "cannot work now", errDown.Error()); logged != 5 {
			t.Errorf("the wait was logged %d times, want every 10 seconds", logged)
		}
		r.expectMetric("failing_messages_total", 0)
		r.expectMetric("waiting_messages", 0)

		db.up.Store(true)
		testcheck.Sleep(10 * time.Second)

		s.expect(o.QueueURL, "0", "0")
		r.expectOutcomes("ack", messages)
		for g := range groups {
			got := strings.Fields(db.deliveriesOf(fmt.Sprint("g", g)))
			if !strings.HasSuffix(o.QueueURL, ".fifo") {
				slices.Sort(got)
			}
			if !slices.Equal(got, []string{"01", "11"}) {
				t.Errorf("group %d has the deliveries %q, want both messages on their first receive", g, got)
			}
		}
	})
}

// The long polls are young, so they would get any message that returns before they end.
func TestStopEndsAWaitAndCostsNoReceive(t *testing.T) {
	forEachHandlerAndQueue(t, func(t *testing.T, s *stack, o worker.Options, db *database) {
		r := s.run(o)
		s.sendTo(o.QueueURL, "a")
		s.sendTo(o.QueueURL, "b")
		testcheck.Sleep(100 * time.Millisecond)

		stopped := time.Now()
		testcheck.Must(t, r.end())
		if took := time.Since(stopped); took > time.Second {
			t.Errorf("the stop took %s, want at most the second of a young poll", took)
		}
		testcheck.Sleep(2 * time.Second) // for their pauses
		s.expect(o.QueueURL, "2", "0")
		r.expectMetric("waiting_messages", 0)

		db.up.Store(true)
		s.run(o)
		testcheck.Sleep(5 * time.Second)
		if got := db.messages(); len(got) != 2 || got[0].ReceiveCount != 1 || got[1].ReceiveCount != 1 {
			t.Errorf("stored %+v, want both messages on their first receive", got)
		}
	})
}

// The pause may have been applied, so a renewal or a counted return could hit the lease of another Worker.
func TestUnansweredPauseEndsTheLease(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		c.deliver(1, "a")
		c.onChange = func(_ int, seconds int32) string {
			if seconds != 8 {
				t.Error("the lease was renewed")
			}
			return "InternalError"
		}
		db := new(database)
		o := worker.Options{Client: c, QueueURL: stubURL}
		handlerKinds["Handler"](&o, db.store)
		r := s.run(o)
		testcheck.Sleep(time.Minute)

		if calls := db.calls.Load(); calls != 1 {
			t.Errorf("%d calls, want none after the pause has begun", calls)
		}
		r.expectMetric("failed_settlements_total", 1)
		r.expectMetric("waiting_messages", 0)
	})
}

// A database that does not answer makes every call time out.
func TestWaitAppliesAfterTheTimeLimit(t *testing.T) {
	t.Parallel()
	for kind, setHandler := range handlerKinds {
		bubbleCase(t, kind, func(t *testing.T, s *stack) {
			url := s.createLimited("q", 2)
			s.sendJobs(url, 3)
			db := new(database)
			o := worker.Options{QueueURL: url, HandlerTimeout: 20 * time.Second}
			setHandler(&o, func(ctx context.Context, batch []worker.Message) worker.Outcome {
				if db.up.Load() {
					return db.store(ctx, batch)
				}
				<-ctx.Done()
				return worker.Wait(ctx.Err())
			})

			r := s.run(o)
			testcheck.Sleep(3 * time.Minute)
			db.up.Store(true)
			testcheck.Sleep(time.Minute)

			if got := strings.Fields(db.deliveriesOf("")); !slices.Equal(slices.Sorted(slices.Values(got)), []string{"01", "11", "21"}) {
				t.Errorf("stored %q, want all three on their first receive", got)
			}
			r.expectMetric("leases_lost_total", 0)
		})
	}
}

func TestMessageThatHangsAndWaitsHoldsUpNoNeighbor(t *testing.T) {
	bubble(t, func(_ *testing.T, s *stack) {
		url := s.create("q", nil)
		s.sendJobs(url, 30)
		s.run(worker.Options{QueueURL: url, HandlerTimeout: time.Second, BulkHandler: failingOn("0", func(ctx context.Context, batch []worker.Message) []worker.Outcome {
			<-ctx.Done()
			return all(batch, worker.Wait(ctx.Err()))
		})})
		testcheck.Sleep(10 * time.Second)

		s.expect(url, "0", "1")
	})
}

func TestBatchHandlerContinuesWhereItWaited(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		var calls bulkCalls
		record := calls.taking(0)

		s.run(worker.Options{QueueURL: url, BatchHandler: func(ctx context.Context, batch []worker.Message) (int, worker.Outcome) {
			record(ctx, batch)
			return 1, worker.Wait(nil)
		}})
		testcheck.Sleep(5 * time.Second)

		if got, want := calls.deliveriesOf("g"), "a1 b1 c1 d1 b1 c1 d1 c1 d1 d1"; got != want {
			t.Errorf("handled %q, want %q", got, want)
		}
		s.expect(url, "0", "0")
	})
}

func TestWaitHoldsUpOnlyItsOwnGroupOfABulk(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		s.sendGroup(url, "other", "x")
		var calls bulkCalls
		r := s.run(worker.Options{QueueURL: url, BulkHandler: calls.of(func(_ context.Context, batch []worker.Message) []worker.Outcome {
			outcomes := all(batch, worker.Ack())
			if at := slices.IndexFunc(batch, func(m worker.Message) bool { return m.Body == "b" }); at >= 0 {
				outcomes[at] = worker.Wait(errDown)
			}
			return outcomes
		})})
		testcheck.Sleep(5 * time.Second)
		s.sendGroup(url, "other", "y")
		testcheck.Sleep(5 * time.Second)

		if got := calls.deliveriesOf("other"); got != "x1 y1" {
			t.Errorf("handled %q of the other group, want each message once", got)
		}
		if got := calls.deliveriesOf("g"); !strings.HasPrefix(got, "a1 b1 c1 d1 b1 b1 b1") {
			t.Errorf("handled %q, want b again, and alone", got)
		}
		s.expect(url, "2", "1")

		testcheck.Must(t, r.end())
		if left := strings.Join(s.drain(url), ""); left != "bcd" {
			t.Errorf("the queue has %q, want bcd", left)
		}
	})
}

// After the outage, the Worker finds a bad message in every round.
func TestRetriedMessagesDoNotProlongAnOutage(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q", nil)
		s.sendJobs(url, 3)
		db := new(database)
		s.run(worker.Options{QueueURL: url, Wait: time.Second, Handler: func(ctx context.Context, m worker.Message) worker.Outcome {
			if m.Body == "bad" {
				return worker.RetryAfter(time.Second)
			}
			return db.store(ctx, []worker.Message{m})
		}})
		testcheck.Sleep(5 * time.Second)
		s.send(url, "bad", "bad")
		db.up.Store(true)
		testcheck.Sleep(15 * time.Second)

		if stored := len(db.messages()); stored != 3 {
			t.Errorf("%d messages were stored after the repair, want 3", stored)
		}
	})
}

// Both instances find the malformed message before they use their database.
func TestRetriedMessageDoesNotHideABrokenInstance(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", nil)
		s.sendJobs(url, 5)
		s.sendGroup(url, "bad", "bad")
		start := func(db *database) {
			s.run(worker.Options{QueueURL: url, Handler: func(ctx context.Context, m worker.Message) worker.Outcome {
				if m.Body == "bad" {
					return worker.RetryAfter(2 * time.Second)
				}
				return db.store(ctx, []worker.Message{m})
			}})
		}

		start(new(database))
		testcheck.Sleep(3 * time.Second)
		healthy := new(database)
		healthy.up.Store(true)
		start(healthy)
		testcheck.Sleep(time.Minute)

		if stored := len(healthy.messages()); stored != 5 {
			t.Errorf("the healthy instance has stored %d messages, want 5", stored)
		}
	})
}

package worker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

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

		db.up.Store(true)
		testcheck.Sleep(5 * time.Second)

		s.expect(o.QueueURL, "0", "0")
		r.expectMetric("waiting_messages", 0)
		r.expectMetric("messages_total", messages)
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
		s.expect(o.QueueURL, "2", "0")
		r.expectMetric("given_back_total", 2)
		r.expectMetric("waiting_messages", 0)

		db.up.Store(true)
		s.run(o)
		testcheck.Sleep(5 * time.Second)
		if got := db.messages(); len(got) != 2 || got[0].ReceiveCount != 1 || got[1].ReceiveCount != 1 {
			t.Errorf("stored %+v, want both messages on their first receive", got)
		}
	})
}

func TestWaitEndsWithTheTwelveHoursOfALease(t *testing.T) {
	stubCase(t, "Handler", func(_ *testing.T, s *stack, c *stub) {
		c.deliver(1, "a")
		c.onChange = func(_ int, seconds int32) string { return map[int32]string{0: "ReceiptHandleIsInvalid"}[seconds] }
		db := new(database)
		o := worker.Options{Client: c, QueueURL: stubURL, Visibility: 10 * time.Hour}
		handlerKinds["Handler"](&o, db.store)
		r := s.run(o)

		testcheck.Sleep(12*time.Hour - 1500*time.Millisecond)
		r.expectMetric("waiting_messages", 1)
		testcheck.Sleep(2 * time.Second)
		r.expectMetric("waiting_messages", 0)
		r.expectMetric("leases_lost_total", 1)
	})
}

// If the Worker gave it back in every lull, it would never become a dead letter. The stub's messages have no send time, so they count as old.
func TestOldFailingMessageKeepsItsLease(t *testing.T) {
	stubCase(t, "Handler", func(_ *testing.T, s *stack, c *stub) {
		r := s.run(worker.Options{Client: c, QueueURL: stubURL, Visibility: time.Hour, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
			if m.Body == "good" {
				return worker.Ack()
			}
			return worker.Wait(errDown)
		}})
		for _, body := range []string{"shows that the server undoes receives", "bad", "good"} {
			c.deliver(1, body)
			testcheck.Sleep(2500 * time.Millisecond)
		}
		testcheck.Sleep(time.Minute)

		c.expectChanges("0 at 1s")
		r.expectMetric("waiting_messages", 1)
		r.expectMetric("failing_messages_total", 1)
	})
}

// The undo may have been applied, so a renewal or a counted return could hit the lease of another Worker.
func TestUnansweredUndoEndsTheHold(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		c.deliver(1, "a")
		c.onChange = func(_ int, seconds int32) string {
			if seconds != 0 {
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
			t.Errorf("%d calls, want none after the undo has begun", calls)
		}
		r.expectMetric("waiting_messages", 0)
	})
}

func TestWaitingMessagesAreLimitedInBytes(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		const messages, limit = 90, 64
		large := strings.Repeat("x", 1<<20)
		r := s.run(worker.Options{Client: c, QueueURL: stubURL, Prefetch: -1, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
			if m.Body == "good" {
				return worker.Ack()
			}
			return worker.Wait(errDown)
		}})
		for i := range messages {
			c.responses <- received{messages: []types.Message{{MessageId: new(strconv.Itoa(i)), Body: &large}}}
			if len(c.responses) < 10 {
				c.deliver(1, "good")
			}
			testcheck.Sleep(100 * time.Millisecond)
		}
		testcheck.Sleep(2 * time.Second)

		if held := testcheck.MetricSum(t, r.registry, "sqsgate_worker_waiting_messages"); held < limit || held > limit+10 {
			t.Errorf("%v messages of 1 MiB wait, want %d, and at most one for each handler", held, limit)
		}
		if r.log.Count("WARN", "limit of waiting messages", "server_undoes_receives=true") == 0 {
			t.Error("the limit was not logged")
		}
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
		if got := calls.deliveriesOf("g"); !strings.HasPrefix(got, "a1 b1 c1 d1 b1 c1 d1 b1") {
			t.Errorf("handled %q, want the group again from b on", got)
		}
		s.expect(url, "2", "1") // The group was given back once, and the Worker has received b again.

		testcheck.Must(t, r.end())
		if left := strings.Join(s.drain(url), ""); left != "bcd" {
			t.Errorf("the queue has %q, want bcd", left)
		}
	})
}

// The lease of the finished message is lost when the waiting ones have already left the group.
func TestLostLeaseBeforeWaitingMessagesBlocksNothing(t *testing.T) {
	stubCase(t, "BatchHandler", func(t *testing.T, s *stack, c *stub) {
		c.onAttributes = fixedAttributes(map[string]string{"FifoQueue": "true"})
		c.onChange = func(int, int32) string {
			testcheck.Sleep(time.Until(c.begin.Add(19 * time.Second)))
			return "ReceiptHandleIsInvalid"
		}
		c.deliver(1, "a", "b", "c")
		r := s.run(worker.Options{
			Client: c, QueueURL: stubURL + ".fifo", Visibility: 30 * time.Second,
			BatchHandler: func(context.Context, []worker.Message) (int, worker.Outcome) {
				testcheck.Sleep(16 * time.Second)
				return 1, worker.Wait(errDown)
			},
		})
		testcheck.Sleep(17 * time.Second)

		testcheck.Must(t, r.end())
		r.expectMetric("leases_lost_total", 1)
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

// The waiting messages keep the other handlers idle there.
func TestWithoutUndoLongJobsResumeInAllHandlers(t *testing.T) {
	t.Parallel()
	for prefetch, limit := range map[int]time.Duration{0: 30 * time.Second, 4: 50 * time.Second} {
		bubbleCase(t, fmt.Sprint("prefetch=", prefetch), func(_ *testing.T, s *stack) {
			url := s.create("q", nil)
			s.sendJobs(url, 4+prefetch)
			db := new(database)
			o := worker.Options{Client: withoutUndo{s.client}, QueueURL: url, Concurrency: 4, Prefetch: prefetch}
			o.Handler = func(context.Context, worker.Message) worker.Outcome {
				if !db.up.Load() {
					return worker.Wait(errDown)
				}
				testcheck.Sleep(20 * time.Second)
				return worker.Ack()
			}
			s.run(o)
			testcheck.Sleep(3 * time.Second)
			db.up.Store(true)
			testcheck.Sleep(limit)

			s.expect(url, "0", "0")
		})
	}
}

// rejectingUndos is a server that has stopped undoing receives once rejects is set, as when an older gateway takes a queue over.
type rejectingUndos struct {
	*sqs.Client
	rejects *atomic.Bool
}

func (c rejectingUndos) ChangeMessageVisibilityBatch(
	ctx context.Context, in *sqs.ChangeMessageVisibilityBatchInput, opts ...func(*sqs.Options),
) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
	if c.rejects.Load() {
		return withoutUndo{c.Client}.ChangeMessageVisibilityBatch(ctx, in, opts...)
	}
	return c.Client.ChangeMessageVisibilityBatch(ctx, in, opts...)
}

func TestRejectedUndoLeavesHandlersToNewMessages(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q", nil)
		s.sendJobs(url, 20)
		var rejects atomic.Bool
		var hanging, most atomic.Int64
		o := worker.Options{Client: rejectingUndos{s.client, &rejects}, QueueURL: url, Concurrency: 4}
		o.Handler = func(_ context.Context, m worker.Message) worker.Outcome {
			if m.Body == "healthy" {
				return worker.Ack()
			}
			if rejects.Load() {
				most.Store(max(most.Load(), hanging.Add(1)))
				testcheck.Sleep(5 * time.Second)
				hanging.Add(-1)
			}
			return worker.Wait(errDown)
		}
		s.run(o)
		trickle := func(messages int) {
			for range messages {
				s.sendTo(url, "healthy")
				testcheck.Sleep(2 * time.Second)
			}
		}
		trickle(145)
		rejects.Store(true)
		trickle(30)

		if got := most.Load(); got != 2 {
			t.Errorf("the retries have taken %d of 4 handlers, want half", got)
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

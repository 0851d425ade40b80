package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/worker"
)

// These tests are about servers that reject pauses, where the Worker holds the waiting messages.

// withoutUndo imitates a server that does not know the prefix "uncounted:", until it is upgraded.
type withoutUndo struct {
	worker.SQS
	undoes   bool // it rejects only pauses, as a gateway of 0.23 does
	upgraded atomic.Bool
	rejected atomic.Int64
}

func (c *withoutUndo) ChangeMessageVisibilityBatch(
	ctx context.Context, in *sqs.ChangeMessageVisibilityBatchInput, options ...func(*sqs.Options),
) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
	for i, e := range in.Entries {
		accepts := c.upgraded.Load() || c.undoes && e.VisibilityTimeout == 0
		if handle, ok := strings.CutPrefix(*e.ReceiptHandle, "uncounted:"); ok && !accepts {
			in.Entries[i].ReceiptHandle = new(unknownPrefix + handle)
			c.rejected.Add(1)
		}
	}
	return c.SQS.ChangeMessageVisibilityBatch(ctx, in, options...)
}

// holding returns the options of a Worker on c that holds its messages after Wait, and stores them in db.
func holding(c *stub, kind string, db *database) worker.Options {
	o := worker.Options{Client: &withoutUndo{SQS: c}, QueueURL: stubURL}
	handlerKinds[kind](&o, db.store)
	return o
}

// A restart costs each held message an attempt there, and no other Worker can take it over.
func TestWithoutUndoWorkerHoldsOnlyWhatItsHandlersCould(t *testing.T) {
	t.Parallel()
	for kind, most := range map[string]int{"Handler": 10, "BulkHandler": 20} {
		bubbleCase(t, kind, func(t *testing.T, s *stack) {
			c := newSink(s, kind, "q")
			c.server = &withoutUndo{SQS: s.client}
			c.bulkSize = 2
			c.fails = func(int) bool { return c.now() < 30*time.Second }
			c.add(40)
			r := c.start(false)
			testcheck.Sleep(25 * time.Second)

			s.expect(c.url, strconv.Itoa(40-most), strconv.Itoa(most))
			r.expectMetric("waiting_messages", most)
			if r.log.Count("WARN", "rejects pauses", "handlers=10") == 0 || r.log.Count("mode=probing_held") == 0 {
				t.Error("the occupied handlers were not logged")
			}
			c.expectStored(30*time.Second, 2*time.Second)
			r.expectMetric("waiting_messages", 0)
		})
	}
}

// A broken instance must not collect a trickle of messages until they fill its batches.
func TestWithoutUndoEachFailedBatchOccupiesAHandler(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		c := newSink(s, "BulkHandler", "q")
		c.server = &withoutUndo{SQS: s.client}
		c.start(true)
		c.trickle(2, 2*time.Second, 26*time.Second)

		// The long poll that is open at the tenth failure may get a further batch.
		if _, held := s.counts(c.url); !slices.Contains([]string{"20", "21", "22"}, held) {
			t.Errorf("the Worker holds %s messages, want ten or eleven batches of two", held)
		}
	})
}

// If the Worker returned the batches that it does not divide, it would receive them again at once.
func TestOutageHasOneCallPerSecondIfTheServerOnlyUndoes(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		c := newSink(s, "BulkHandler", "q")
		c.server = &withoutUndo{SQS: s.client, undoes: true}
		c.bulkSize, c.latency = 10, 400*time.Millisecond
		c.fails = func(int) bool { return c.now() < 20*time.Second }
		c.add(30)
		r := c.start(false)
		calls := func() int { return int(testcheck.MetricSum(t, r.registry, "sqsgate_worker_batches_total")) }

		testcheck.Sleep(10500 * time.Millisecond)
		earlier := calls()
		testcheck.Sleep(5 * time.Second)
		if got := calls() - earlier; got != 5 {
			t.Errorf("%d calls in 5 seconds, want 5", got)
		}
		c.expectStored(20*time.Second, 5*time.Second)
	})
}

// These cases need no pause.
func TestWaitIsHarmlessWithoutUndo(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	withoutPauses := func(name string) func(*sink) {
		return func(c *sink) {
			c.server = &withoutUndo{SQS: c.client}
			waitScenarios[name](c)
		}
	}
	for _, name := range []string{"one of 500", "tenant", "filter", "half fail", "flaps", "shared backlog"} {
		forEachSink(t, name, withoutPauses(name))
	}
	// Without a BulkHandler, the bad messages of these would occupy all ten handlers.
	for _, name := range []string{"one in 20", "first 40", "first 40 of slow calls"} {
		for _, queue := range []string{"q", "q.fifo"} {
			bubbleCase(t, name+"/BulkHandler/"+queue, func(_ *testing.T, s *stack) {
				withoutPauses(name)(newSink(s, "BulkHandler", queue))
			})
		}
	}
}

// The outage lasts longer than the time limit and the visibility timeout.
func TestHeldMessagesAreProbedInTurnOncePerSecond(t *testing.T) {
	for _, kind := range []string{"Handler", "BulkHandler"} {
		stubCase(t, kind, func(t *testing.T, s *stack, c *stub) {
			c.deliver(1, "a", "b", "c", "d", "e")
			var calls bulkCalls
			db := new(database)
			server := &withoutUndo{SQS: c}
			o := worker.Options{Client: server, QueueURL: stubURL}
			o.HandlerTimeout = time.Millisecond
			o.Visibility = 4 * time.Second
			handlerKinds[kind](&o, func(ctx context.Context, batch []worker.Message) worker.Outcome {
				calls.taking(0)(ctx, batch)
				return db.store(ctx, batch)
			})
			r := s.run(o)
			testcheck.Sleep(20500 * time.Millisecond)
			earlier, rejected := len(calls.messages()), server.rejected.Load()
			testcheck.Sleep(20 * time.Second)

			probes := map[string]int{}
			for _, m := range calls.messages()[earlier:] {
				probes[m.Body]++
			}
			if got := fmt.Sprint(probes); got != "map[a:4 b:4 c:4 d:4 e:4]" {
				t.Errorf("20 seconds have the calls %s, want one per second, in turn", got)
			}
			if requests := server.rejected.Load() - rejected; requests != 20 {
				t.Errorf("20 seconds have %d pause requests, want one per second", requests)
			}

			db.up.Store(true)
			testcheck.Sleep(time.Second)
			r.expectOutcomes("ack", 5)
			r.expectMetric("leases_lost_total", 0)
			r.expectMetric("handlers", 0)
		})
	}
}

func TestHeldMessageIsRetriedAfterGrowingPausesBesideNewOnes(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		var calls atomic.Int64
		o := worker.Options{Client: &withoutUndo{SQS: c}, QueueURL: stubURL}
		o.Handler = func(_ context.Context, m worker.Message) worker.Outcome {
			if m.Body == "good" {
				return worker.Ack()
			}
			calls.Add(1)
			return worker.Wait(errDown)
		}
		r := s.run(o)
		c.deliver(1, "bad")
		for range 7 {
			testcheck.Sleep(5 * time.Second)
			c.deliver(1, "good")
		}
		testcheck.Sleep(time.Millisecond)

		if got := calls.Load(); got < 10 || got > 13 {
			t.Errorf("%d calls in 35 seconds, want pauses that double from 0.1 to 10 seconds", got)
		}
		r.expectOutcomes("ack", 7)
		r.expectMetric("failing_messages_total", 1)
		c.expectChanges("30 at 15s, 30 at 30s")
	})
}

func TestHeldMessagesArePausedOnceTheServerIsUpgraded(t *testing.T) {
	for _, kind := range []string{"Handler", "BulkHandler"} {
		stubCase(t, kind, func(_ *testing.T, s *stack, c *stub) {
			c.deliver(1, strings.Fields("a b c d e f g h i j")...)
			o := holding(c, kind, new(database))
			server := &withoutUndo{SQS: c}
			o.Client = server
			r := s.run(o)
			testcheck.Sleep(time.Minute)
			r.expectMetric("waiting_messages", 10)

			server.upgraded.Store(true)
			testcheck.Sleep(map[string]time.Duration{"Handler": 11 * time.Second, "BulkHandler": 2 * time.Second}[kind])
			r.expectMetric("waiting_messages", 0)
			r.expectMetric("handlers", 0)
		})
	}
}

func TestHeldMessagesDoNotPrecedeNewOnesAfterTheUpgrade(t *testing.T) {
	bubble(t, func(_ *testing.T, s *stack) {
		c := newSink(s, "Handler", "q")
		server := &withoutUndo{SQS: s.client, undoes: true}
		c.server = server
		c.fails = func(n int) bool { return n < 10 }
		c.add(15)
		c.start(false)
		testcheck.Sleep(5 * time.Second)

		server.upgraded.Store(true)
		c.expectStored(c.now(), 5*time.Second)
	})
}

func TestStopReturnsHeldMessagesAtOnce(t *testing.T) {
	for name, callTime := range map[string]time.Duration{"between calls": 0, "during a call": 6 * time.Second} {
		stubCase(t, name, func(t *testing.T, s *stack, c *stub) {
			c.deliver(1, "a")
			o := worker.Options{Client: &withoutUndo{SQS: c}, QueueURL: stubURL}
			o.Handler = func(context.Context, worker.Message) worker.Outcome {
				testcheck.Sleep(callTime)
				return worker.Wait(errDown)
			}
			r := s.run(o)
			testcheck.Sleep(5 * time.Second)

			testcheck.Must(t, r.end())
			c.expectChanges(fmt.Sprint("0 at ", max(callTime, 5*time.Second)))
			r.expectMetric("given_back_total", 1)
			r.expectMetric("waiting_messages", 0)
		})
	}
}

func TestWaitEndsWithTheTwelveHoursOfALease(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		c.deliver(1, "a")
		o := holding(c, "Handler", new(database))
		o.Visibility = 10 * time.Hour
		o.HandlerTimeout = time.Millisecond
		r := s.run(o)

		testcheck.Sleep(12*time.Hour - 1500*time.Millisecond)
		r.expectMetric("waiting_messages", 1)
		testcheck.Sleep(2 * time.Second)
		r.expectMetric("waiting_messages", 0)
		r.expectMetric("leases_lost_total", 1)
		if r.log.Count("cannot be renewed beyond 12 hours") != 1 || r.log.Has("still running") {
			t.Error("the log must have the last renewal once, and no stuck handler")
		}
	})
}

// The handler acknowledges the successors of a waiting message, as it may. They must not be deleted before their
// own calls.
func TestHeldGroupContinuesWhereItWaited(t *testing.T) {
	stubCase(t, "BulkHandler", func(t *testing.T, s *stack, c *stub) {
		c.deliver(1, "a", "b", "c", "d")
		var up atomic.Bool
		var stored bulkCalls
		o := worker.Options{Client: &withoutUndo{SQS: c}, QueueURL: stubURL + ".fifo"}
		o.BulkHandler = func(ctx context.Context, batch []worker.Message) []worker.Outcome {
			outcomes := all(batch, worker.Ack())
			for i, m := range batch {
				if m.Body == "b" && !up.Load() {
					outcomes[i] = worker.Wait(errDown)
					break
				}
				stored.taking(0)(ctx, batch[i:i+1])
			}
			return outcomes
		}
		r := s.run(o)
		testcheck.Sleep(time.Minute)
		r.expectOutcomes("ack", 1)
		if _, _, deletes := c.calls(); deletes != 1 {
			t.Errorf("%d deletes while b waits, want that of a", deletes)
		}

		up.Store(true)
		c.deliver(1, "e")
		testcheck.Sleep(5 * time.Second)
		if got := stored.deliveriesOf("g"); got != "a1 b1 c1 d1 e1" {
			t.Errorf("stored %q, want each message once, and in order", got)
		}
		r.expectOutcomes("ack", 5)
	})
}

// The queue delivers the finished message again, so its successors must follow it.
func TestGroupIsNotHeldAfterAFailedDelete(t *testing.T) {
	stubCase(t, "BatchHandler", func(_ *testing.T, s *stack, c *stub) {
		c.deleteErr = errDown
		c.deliver(1, "a", "b", "c")
		o := worker.Options{Client: &withoutUndo{SQS: c}, QueueURL: stubURL + ".fifo"}
		o.BatchHandler = func(context.Context, []worker.Message) (int, worker.Outcome) {
			return 1, worker.Wait(errDown)
		}
		r := s.run(o)
		testcheck.Sleep(time.Minute)

		r.expectMetric("batches_total", 1)
		r.expectMetric("given_back_total", 2)
	})
}

// The leases are lost when the handler has already returned.
func TestLostLeasesAfterWaitBlockNothing(t *testing.T) {
	stubCase(t, "BatchHandler", func(t *testing.T, s *stack, c *stub) {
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
		r.expectMetric("leases_lost_total", 3)
		r.expectMetric("batches_total", 1)
	})
}

func TestWithoutUndoLongJobsResumeInAllHandlers(t *testing.T) {
	t.Parallel()
	for prefetch, limit := range map[int]time.Duration{0: 30 * time.Second, 4: 50 * time.Second} {
		bubbleCase(t, fmt.Sprint("prefetch=", prefetch), func(_ *testing.T, s *stack) {
			url := s.create("q", nil)
			s.sendJobs(url, 4+prefetch)
			db := new(database)
			o := worker.Options{Client: &withoutUndo{SQS: s.client}, QueueURL: url, Concurrency: 4, Prefetch: prefetch}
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

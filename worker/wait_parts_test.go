package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// These tests are about the parts into which Wait divides the batch of a BulkHandler.

// overlap measures how many calls run at the same time.
type overlap struct {
	mu            sync.Mutex
	running, most int
}

func (o *overlap) add(change int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.running += change
	o.most = max(o.most, o.running)
}

// of returns a handler whose calls take a second, and fail as those of waitIfBad do.
func (o *overlap) of(ctx context.Context, batch []worker.Message) []worker.Outcome {
	o.add(1)
	defer o.add(-1)
	testcheck.Sleep(time.Second)
	return all(batch, waitIfBad(ctx, batch))
}

func (o *overlap) expectMost(t *testing.T, want int) {
	t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.most != want {
		t.Errorf("%d calls ran at the same time, want %d", o.most, want)
	}
}

func numbered(prefix string, count int) []string {
	bodies := make([]string, count)
	for i := range bodies {
		bodies[i] = prefix + strconv.Itoa(i)
	}
	return bodies
}

// slowFailures has 100 messages, which fill one bulk. The calls with one in 20 fail after three seconds.
func (c *sink) slowFailures(limit time.Duration) {
	c.delay = func(n int) time.Duration {
		if c.fails(n) {
			return 3 * time.Second
		}
		return 0
	}
	c.badRows(100, limit, func(n int) bool { return n%20 == 0 })
}

func TestSlowFailuresHoldUpABulkForFewCalls(t *testing.T) {
	t.Parallel()
	bubbleCase(t, "with pauses", func(_ *testing.T, s *stack) {
		newSink(s, "BulkHandler", "q.fifo").slowFailures(11 * time.Second)
	})
	bubbleCase(t, "without pauses", func(_ *testing.T, s *stack) {
		c := newSink(s, "BulkHandler", "q")
		c.server = &withoutUndo{SQS: s.client}
		c.slowFailures(11 * time.Second)
	})
}

func TestPartsRunInHalfOfTheHandlersAndAreDeletedAtOnce(t *testing.T) {
	for concurrency, parts := range map[int]int{1: 1, 3: 1, 4: 2, 10: 5} {
		stubCase(t, fmt.Sprint(concurrency), func(t *testing.T, s *stack, c *stub) {
			var calls overlap
			c.deliverMixed(append(numbered("good", 99), "bad")...)
			r := s.run(worker.Options{Client: c, QueueURL: stubURL, Concurrency: concurrency, BulkHandler: calls.of})

			testcheck.Sleep(2500 * time.Millisecond)
			r.expectOutcomes("ack", 10*parts)
			r.expectMetric("waiting_messages", 0)

			testcheck.Sleep(time.Minute)
			r.expectOutcomes("ack", 99)
			r.expectMetric("batches_total", 1+10+10)
			calls.expectMost(t, parts)
		})
	}
}

func TestNewMessagesGetAHandlerBesideTheParts(t *testing.T) {
	stubCase(t, "BulkHandler", func(t *testing.T, s *stack, c *stub) {
		var calls overlap
		c.deliverMixed(numbered("bad", 100)...)
		r := s.run(worker.Options{Client: c, QueueURL: stubURL, Concurrency: 4, BulkHandler: calls.of})
		testcheck.Sleep(1200 * time.Millisecond)

		for batch := range 3 {
			c.deliverMixed(numbered(fmt.Sprint("good", batch, "-"), 100)...)
		}
		testcheck.Sleep(2500 * time.Millisecond)

		r.expectOutcomes("ack", 300)
		calls.expectMost(t, 4)
	})
}

// Under a redrive policy, the new messages that wait at shutdown get calls even beyond Concurrency.
func TestStopReturnsThePartsThatWait(t *testing.T) {
	stubCase(t, "BulkHandler", func(t *testing.T, s *stack, c *stub) {
		var calls overlap
		c.onAttributes = fixedAttributes(redrive("dead", 5))
		c.deliverMixed(append(numbered("good", 99), "bad")...)
		r := s.run(worker.Options{Client: c, QueueURL: stubURL, Concurrency: 2, BulkHandler: calls.of})
		testcheck.Sleep(1500 * time.Millisecond)

		testcheck.Must(t, r.end())
		r.expectOutcomes("ack", 10)
		r.expectMetric("given_back_total", 90)
		calls.expectMost(t, 1)
	})
}

// One handler is all that retries may have here. The first retry fails, and the second never returns.
func TestStuckRetryLeavesItsShareToOthers(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		o := worker.Options{Client: c, QueueURL: stubURL, Concurrency: 2, HandlerTimeout: time.Second}
		handlerKinds["Handler"](&o, func(ctx context.Context, batch []worker.Message) worker.Outcome {
			if has(batch, "paused-hangs") {
				<-t.Context().Done()
			}
			return waitIfBad(ctx, batch)
		})
		r := s.run(o)
		for _, body := range []string{"paused-bad", "paused-hangs", "paused-good"} {
			c.deliverMixed(body)
			testcheck.Sleep(time.Minute)
		}

		r.expectMetric("stuck_handlers", 1)
		r.expectOutcomes("ack", 1)
	})
}

func TestEndOfAnOutageIsNoticedQuickly(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		messages int
		outage   time.Duration
	}{
		"before the probes": {1, 6500 * time.Millisecond},
		"with probes":       {2, 30 * time.Second},
	} {
		bubbleCase(t, name, func(_ *testing.T, s *stack) {
			c := newSink(s, "Handler", "q")
			c.fails = func(int) bool { return c.now() < test.outage }
			c.add(test.messages)
			c.start(false)
			c.expectStored(test.outage, 2100*time.Millisecond)
		})
	}
}

// The bad messages look like an outage before most have had a call of their own.
func TestPartsOfAnOutageDoNotPrecedeNewMessages(t *testing.T) {
	bubble(t, func(_ *testing.T, s *stack) {
		const bad = 60
		c := newSink(s, "BulkHandler", "q.fifo")
		c.latency = time.Second
		c.fails = func(n int) bool { return n < bad }
		c.add(bad)
		c.start(false)
		testcheck.Sleep(15 * time.Second)

		c.add(1)
		c.expectStored(0, 5*time.Second)
	})
}

// One message in ten gets Wait, as if the database of one tenant were down, and then needs a call of its own.
func TestFewWaitingMessagesInEachBatchLeaveHandlersToNewOnes(t *testing.T) {
	bubble(t, func(_ *testing.T, s *stack) {
		url := s.create("q", nil)
		s.sendJobs(url, 800)
		o := worker.Options{QueueURL: url, Concurrency: 4}
		o.BulkHandler = func(_ context.Context, batch []worker.Message) []worker.Outcome {
			testcheck.Sleep(time.Second)
			outcomes := all(batch, worker.Ack())
			for i, m := range batch {
				if strings.HasSuffix(m.Body, "0") {
					outcomes[i] = worker.Wait(errDown)
				}
			}
			return outcomes
		}
		r := s.run(o)
		testcheck.Sleep(7 * time.Second)

		r.expectOutcomes("ack", 720)
	})
}

// Half of each batch waits, and the parts do not return for an hour. Each message has one byte.
func TestPartsOccupyAsManyHandlersAsTheyWouldFill(t *testing.T) {
	for name, o := range map[string]worker.Options{"BulkSize": {BulkSize: 10}, "BulkBytes": {BulkBytes: 10}} {
		bubbleCase(t, name, func(t *testing.T, s *stack) {
			o.QueueURL = s.create("q", nil)
			s.send(o.QueueURL, slices.Repeat([]string{"x"}, 200)...)
			o.Concurrency = 4
			o.BulkHandler = func(ctx context.Context, batch []worker.Message) []worker.Outcome {
				if len(batch) == 1 {
					_ = pass(ctx, time.Hour) // The shutdown ends it.
				}
				half := len(batch) / 2
				return append(all(batch[:half], worker.Ack()), all(batch[half:], worker.Wait(errDown))...)
			}
			s.run(o)
			testcheck.Sleep(10 * time.Second)

			_, inFlight := s.counts(o.QueueURL)
			if held, _ := strconv.Atoi(inFlight); held <= 30 || held > 50 {
				t.Errorf("the Worker holds %d messages, want about the 40 that its handlers could take", held)
			}
		})
	}
}

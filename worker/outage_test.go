package worker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// deliverMixed adds a response whose messages have their bodies as IDs. Those that begin with "paused" have paused
// before.
func (c *stub) deliverMixed(bodies ...string) {
	messages := make([]types.Message, len(bodies))
	for i, body := range bodies {
		messages[i] = types.Message{MessageId: &body, Body: &body, ReceiptHandle: &body}
		if strings.HasPrefix(body, "paused") {
			messages[i].Attributes = map[string]string{"ApproximatePauseCount": "1"}
		}
	}
	c.responses <- received{messages: messages}
}

func (c *stub) lastReceive() *sqs.ReceiveMessageInput {
	receives, _, _ := c.calls()
	return receives[len(receives)-1]
}

// waitIfBad fails a call that has a body with "bad" in it.
func waitIfBad(_ context.Context, batch []worker.Message) worker.Outcome {
	if slices.ContainsFunc(batch, func(m worker.Message) bool { return strings.Contains(m.Body, "bad") }) {
		return worker.Wait(errDown)
	}
	return worker.Ack()
}

// runPicky starts a Worker with one receiver, whose handler is waitIfBad. It returns the Worker and its calls.
func (s *stack) runPicky(c *stub, kind, url string) (*running, *bulkCalls) {
	calls := new(bulkCalls)
	o := worker.Options{Client: c, QueueURL: url, Receivers: 1}
	handlerKinds[kind](&o, func(ctx context.Context, batch []worker.Message) worker.Outcome {
		calls.taking(0)(ctx, batch)
		return waitIfBad(ctx, batch)
	})
	return s.run(o), calls
}

// failInTurn delivers count bad messages, each followed by interval.
func (c *stub) failInTurn(count int, interval time.Duration) {
	for range count {
		c.deliver(1, "bad")
		testcheck.Sleep(interval)
	}
}

// The long poll that is open when an outage begins gets the last message.
func TestOutageBeginsAfterTenFailuresAndTwoSeconds(t *testing.T) {
	for name, test := range map[string]struct {
		failures int
		interval time.Duration
		outage   bool
	}{
		"ten":        {10, 230 * time.Millisecond, true},
		"nine":       {9, time.Second, false},
		"a fast run": {90, 20 * time.Millisecond, false},
	} {
		stubCase(t, name, func(t *testing.T, s *stack, c *stub) {
			s.runPicky(c, "Handler", stubURL)
			testcheck.Sleep(time.Minute)
			c.failInTurn(test.failures, test.interval)
			testcheck.Sleep(time.Minute)

			if probes := c.lastReceive().MaxNumberOfMessages == 1; probes != test.outage {
				t.Errorf("the Worker probes: %t, want %t", probes, test.outage)
			}
		})
	}
}

func TestAnyOtherOutcomeEndsAnOutage(t *testing.T) {
	stubCase(t, "BulkHandler", func(t *testing.T, s *stack, c *stub) {
		r, calls := s.runPicky(c, "BulkHandler", stubURL+".fifo")
		c.failInTurn(12, 2*time.Second)
		testcheck.Sleep(time.Minute)
		if r.log.Count("cannot work now", "mode=probing_queue") == 0 {
			t.Error("the outage was not logged")
		}

		c.deliver(1, "good")
		testcheck.Sleep(1100 * time.Millisecond)
		if m := calls.messages(); m[len(m)-1].Body != "good" || calls.timeOf(len(m)-1) != m[len(m)-1].Received {
			t.Error("the probe has waited for a batch to fill")
		}

		c.failInTurn(9, 2*time.Second)
		testcheck.Sleep(time.Minute)
		if got := c.lastReceive().MaxNumberOfMessages; got != 10 {
			t.Errorf("the Worker asks for %d messages, want 10", got)
		}
	})
}

func TestProbesLeaveTheCapacityAsItWas(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		o := worker.Options{Client: c, QueueURL: stubURL, Concurrency: 3, Prefetch: -1, Receivers: 1}
		handlerKinds["Handler"](&o, waitIfBad)
		s.run(o)
		c.failInTurn(12, 2*time.Second)
		testcheck.Sleep(time.Minute)
		c.deliver(1, "good")
		testcheck.Sleep(time.Minute)

		if got := c.lastReceive().MaxNumberOfMessages; got != 3 {
			t.Errorf("the Worker asks for %d messages, want one for each of its 3 handlers", got)
		}
	})
}

func TestFailedProbeKeepsItsAttemptID(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		r, _ := s.runPicky(c, "Handler", stubURL+".fifo")
		c.failInTurn(12, 2*time.Second)
		testcheck.Sleep(10 * time.Second)

		c.responses <- received{err: errors.New("the response is lost")}
		c.responses <- received{}
		c.responses <- received{err: &types.QueueDoesNotExist{}}
		if _, gone := errors.AsType[*types.QueueDoesNotExist](<-r.result); !gone {
			t.Error("Run has not returned QueueDoesNotExist")
		}

		receives, _, _ := c.calls()
		last := receives[len(receives)-3:]
		lost := *last[0].ReceiveRequestAttemptId
		retried := *last[1].ReceiveRequestAttemptId
		next := *last[2].ReceiveRequestAttemptId
		if retried != lost || next == lost {
			t.Errorf("the attempt IDs are %s, %s and %s, want only the first two equal", lost, retried, next)
		}
	})
}

func TestOnlyAMessageThatFailsAloneIsPaused(t *testing.T) {
	stubCase(t, "BulkHandler", func(t *testing.T, s *stack, c *stub) {
		r, calls := s.runPicky(c, "BulkHandler", stubURL)
		c.deliverMixed(strings.Fields("a b c d e f bad h i j k l")...)
		testcheck.Sleep(5 * time.Second)

		calls.expectSizes(t, 12, 2, 2, 2, 2, 2, 2, 1, 1)
		c.expectChanges("8 at 1.001s")
		r.expectOutcomes("ack", 11)
		r.expectOutcomes("wait", 1)
		r.expectMetric("given_back_total", 0)
	})
}

// The open long poll gets a batch when the outage has begun. The same happens to a batch at shutdown.
func TestBulkThatIsNotDividedReturnsToTheQueue(t *testing.T) {
	for name, failures := range map[string]int{"outage": 10, "shutdown": 0} {
		stubCase(t, name, func(t *testing.T, s *stack, c *stub) {
			o := worker.Options{Client: c, QueueURL: stubURL, Receivers: 1}
			handlerKinds["BulkHandler"](&o, func(ctx context.Context, batch []worker.Message) worker.Outcome {
				if len(batch) > 1 {
					testcheck.Sleep(5 * time.Second)
				}
				return waitIfBad(ctx, batch)
			})
			r := s.run(o)
			c.failInTurn(failures, 1500*time.Millisecond)
			c.deliverMixed("a", "bad", "c")
			testcheck.Sleep(3 * time.Second)
			if name == "shutdown" {
				testcheck.Must(t, r.end())
			}
			testcheck.Sleep(6 * time.Second)

			r.expectMetric("batches_total", failures+1)
			r.expectOutcomes("wait", failures)
			r.expectMetric("given_back_total", 3)
		})
	}
}

func TestPausedMessagesHaveBatchesOfTheirOwnThatGrowWithSuccess(t *testing.T) {
	stubCase(t, "BulkHandler", func(t *testing.T, s *stack, c *stub) {
		_, calls := s.runPicky(c, "BulkHandler", stubURL)
		for _, step := range []struct{ response, want string }{
			{"a paused1 b", "[a b] [paused1]"},
			{"paused1 a paused2 b paused3", "[a b] [paused1 paused2] [paused3]"},
			{"a paused1 paused2 b paused3 c paused4", "[a b c] [paused1 paused2 paused3 paused4]"},
			{"paused-bad", "[paused-bad]"},
			{"paused1 paused2", "[paused1] [paused2]"},
		} {
			earlier := len(calls.sizes())
			c.deliverMixed(strings.Fields(step.response)...)
			testcheck.Sleep(1100 * time.Millisecond)

			if got := calls.bodiesFrom(earlier); got != step.want {
				t.Errorf("the response %q has the calls %s, want %s", step.response, got, step.want)
			}
		}
	})
}

func TestPausedMessagesWithoutAHandlerReturnFromABulkWorker(t *testing.T) {
	for name, test := range map[string]struct {
		kind               string
		prefetch, returned int
	}{
		"BulkHandler": {"BulkHandler", 0, 2},
		"Prefetch":    {"BulkHandler", 5, 0},
		"Handler":     {"Handler", 0, 0},
	} {
		stubCase(t, name, func(_ *testing.T, s *stack, c *stub) {
			o := worker.Options{Client: c, QueueURL: stubURL, Concurrency: 2, Prefetch: test.prefetch}
			handlerKinds[test.kind](&o, func(context.Context, []worker.Message) worker.Outcome {
				testcheck.Sleep(time.Second)
				return worker.Ack()
			})
			c.deliverMixed("paused1", "paused2", "paused3", "paused4")
			r := s.run(o)
			testcheck.Sleep(5 * time.Second)

			r.expectMetric("given_back_total", test.returned)
			r.expectOutcomes("ack", 4-test.returned)
		})
	}
}

func TestFailingRetriesGetHalfOfTheHandlers(t *testing.T) {
	stubCase(t, "Handler", func(_ *testing.T, s *stack, c *stub) {
		o := worker.Options{Client: c, QueueURL: stubURL, Concurrency: 4}
		handlerKinds["Handler"](&o, func(ctx context.Context, batch []worker.Message) worker.Outcome {
			testcheck.Sleep(time.Second)
			return waitIfBad(ctx, batch)
		})
		r := s.run(o)
		step := func(response string, calls, yielded int) {
			c.deliverMixed(strings.Fields(response)...)
			testcheck.Sleep(2 * time.Second)
			r.expectMetric("batches_total", calls)
			r.expectMetric("given_back_total", yielded)
		}

		step("paused-bad1 paused-bad2 paused-bad3", 3, 0)
		step("paused1 paused2 paused3 new", 6, 1)
		step("paused1 paused2 paused3", 9, 1)
		c.expectChanges("8 at 1s, 8 at 1s, 8 at 1s, 8 at 2s")
	})
}

// bodiesFrom returns the batches from the call with the index first on, in alphabetical order.
func (c *bulkCalls) bodiesFrom(first int) string {
	c.mu.Lock()
	defer c.mu.Unlock()

	var batches []string
	for _, batch := range c.batches[first:] {
		var bodies []string
		for _, m := range batch {
			bodies = append(bodies, m.Body)
		}
		batches = append(batches, fmt.Sprint(bodies))
	}
	slices.Sort(batches)
	return strings.Join(batches, " ")
}

func TestMessageIsNamedOnceIfItFailsAgainAfterASuccess(t *testing.T) {
	stubCase(t, "Handler", func(t *testing.T, s *stack, c *stub) {
		r, _ := s.runPicky(c, "Handler", stubURL)
		step := func(bodies string, named int) {
			t.Helper()
			for body := range strings.FieldsSeq(bodies) {
				c.deliver(1, body)
				testcheck.Sleep(11 * time.Second)
			}
			r.expectMetric("failing_messages_total", named)
			const text = "fails while others succeed"
			got := r.log.Count("WARN", text, "message_id=bad ", "group_id=g", errDown.Error())
			if got != named {
				t.Errorf("after %q, the message was named %d times, want %d", bodies, got, named)
			}
		}

		step("good bad bad", 0)
		step("good bad", 1)
		step("good bad good bad", 1)

		testcheck.Sleep(10 * time.Minute) // Then the Worker forgets it.
		step("bad2 bad good bad", 2)
	})
}

func TestNeighborOfAFailingMessageIsNotNamed(t *testing.T) {
	stubCase(t, "BulkHandler", func(_ *testing.T, s *stack, c *stub) {
		r, _ := s.runPicky(c, "BulkHandler", stubURL)
		for range 3 {
			c.deliverMixed("neighbor", "bad")
			testcheck.Sleep(2 * time.Second)
		}
		r.expectMetric("failing_messages_total", 1)
	})
}

func TestWorkerRemembersALimitedNumberOfFailures(t *testing.T) {
	stubCase(t, "BulkHandler", func(_ *testing.T, s *stack, c *stub) {
		const limit = 10_000
		r, _ := s.runPicky(c, "BulkHandler", stubURL)
		bodies := make([]string, limit+1)
		for i := range bodies {
			bodies[i] = "bad" + strconv.Itoa(i)
		}
		deliver := func(bodies ...string) {
			c.deliverMixed(bodies...)
			testcheck.Sleep(2 * time.Second)
		}

		deliver(bodies[:limit]...)
		deliver(bodies[limit])
		deliver("good")
		deliver(bodies[limit])
		r.expectMetric("failing_messages_total", 0)
		deliver(bodies[0])
		r.expectMetric("failing_messages_total", 1)
	})
}

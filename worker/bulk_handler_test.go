package worker_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

func all(batch []worker.Message, o worker.Outcome) []worker.Outcome {
	return slices.Repeat([]worker.Outcome{o}, len(batch))
}

func has(batch []worker.Message, body string) bool {
	return slices.ContainsFunc(batch, func(m worker.Message) bool { return m.Body == body })
}

// bulkCalls records the calls of a BulkHandler.
type bulkCalls struct {
	mu      sync.Mutex
	batches [][]worker.Message
	times   []time.Time
}

func (c *bulkCalls) of(h worker.BulkHandler) worker.BulkHandler {
	return func(ctx context.Context, batch []worker.Message) []worker.Outcome {
		c.mu.Lock()
		c.batches = append(c.batches, slices.Clone(batch))
		c.times = append(c.times, time.Now())
		c.mu.Unlock()
		return h(ctx, batch)
	}
}

// taking returns a handler that acknowledges its batch after d, or retries it if it is cancelled.
func (c *bulkCalls) taking(d time.Duration) worker.BulkHandler {
	return c.of(func(ctx context.Context, batch []worker.Message) []worker.Outcome {
		if pass(ctx, d) != nil {
			return all(batch, worker.Retry())
		}
		return all(batch, worker.Ack())
	})
}

func (c *bulkCalls) sizes() (sizes []int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, batch := range c.batches {
		sizes = append(sizes, len(batch))
	}
	return sizes
}

func (c *bulkCalls) messages() []worker.Message {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Concat(c.batches...)
}

func (c *bulkCalls) timeOf(call int) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.times[call]
}

// expectSizes ignores the order of the calls.
func (c *bulkCalls) expectSizes(t *testing.T, want ...int) {
	t.Helper()
	if got := c.sizes(); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Fatalf("the batches have %v messages, want %v", got, want)
	}
}

// deliveriesOf returns the bodies of a group, each with its receive count, as in "a1 b1 b2".
func (c *bulkCalls) deliveriesOf(group string) string {
	var list []string
	for _, m := range c.messages() {
		if m.GroupID == group {
			list = append(list, fmt.Sprint(m.Body, m.ReceiveCount))
		}
	}
	return strings.Join(list, " ")
}

func (s *stack) expectDeadLetters(url string, want ...string) {
	s.t.Helper()
	nameStart := strings.LastIndexByte(url, '/') + 1
	if got := s.drain(url[:nameStart] + "dead-" + url[nameStart:]); !slices.Equal(got, want) {
		s.t.Errorf("the dead letters are %q, want %q", got, want)
	}
}

func TestEachMessageOfABulkHasItsOutcome(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q", nil)
		first := map[string]worker.Outcome{
			"ack": worker.Ack(), "drop": worker.Drop(), "retry": worker.Retry(), "later": worker.RetryAfter(7 * time.Second), "open": worker.Unfinished(),
		}
		s.send(url, "open", "later", "ack", "retry", "drop")
		seen := newJournal()

		r := s.run(worker.Options{QueueURL: url, BulkWait: -1, BulkHandler: func(_ context.Context, batch []worker.Message) []worker.Outcome {
			outcomes := all(batch, worker.Ack())
			for i, m := range batch {
				if seen.add(m) == 1 {
					outcomes[i] = first[m.Body]
				}
			}
			return outcomes
		}})
		testcheck.Sleep(time.Minute)

		seen.expect(t, "open later ack retry drop retry later open")
		for i, want := range []time.Duration{0, 7 * time.Second, 30 * time.Second} {
			if n := seen.all()[5+i]; n.at.Round(time.Second) != want {
				t.Errorf("%s returned after %s, want %s", n.body, n.at, want)
			}
		}
		s.expect(url, "0", "0")
		r.expectMetric("messages_total", 8)
		r.expectMetric("batches_total", 4)
	})
}

func TestFailureInABulkReturnsOnlyTheRestOfItsGroup(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		testcheck.Must(t, s.sendTogether(url, "other", "x", "y", "z"))
		var calls bulkCalls

		r := s.run(worker.Options{QueueURL: url, BulkHandler: calls.of(func(_ context.Context, batch []worker.Message) []worker.Outcome {
			outcomes := all(batch, worker.Ack())
			for i, m := range batch {
				switch {
				case m.Body == "b" && m.ReceiveCount == 1:
					outcomes[i] = worker.RetryAfter(5 * time.Second)
				case m.Body == "y":
					outcomes[i] = worker.Drop()
				}
			}
			return outcomes
		})})
		testcheck.Sleep(time.Minute)

		calls.expectSizes(t, 7, 3)
		if got, want := calls.deliveriesOf("g"), "a1 b1 c1 d1 b2 c2 d2"; got != want {
			t.Errorf("handled %q, want %q", got, want)
		}
		s.expect(url, "0", "0")
		r.expectMetric("given_back_total", 2)
	})
}

// failedCalls are the ways in which a call deletes nothing, by their log messages.
var failedCalls = map[string]worker.BulkHandler{
	"handler panicked": func(context.Context, []worker.Message) []worker.Outcome { panic("fault of a test") },
	"handler timed out": func(ctx context.Context, batch []worker.Message) []worker.Outcome {
		<-ctx.Done()
		return all(batch, worker.Ack())
	},
	"wrong number": func(_ context.Context, batch []worker.Message) []worker.Outcome {
		return append(all(batch, worker.Ack()), worker.Ack())
	},
}

// failingOn returns a handler that calls fail for each batch with the message poison, and acknowledges the others.
func failingOn(poison string, fail worker.BulkHandler) worker.BulkHandler {
	return func(ctx context.Context, batch []worker.Message) []worker.Outcome {
		if has(batch, poison) {
			return fail(ctx, batch)
		}
		return all(batch, worker.Ack())
	}
}

// The three time limits together outlast a lease.
func TestFailedCallCostsOnlyItsCulpritAnAttempt(t *testing.T) {
	t.Parallel()
	for logged, fail := range failedCalls {
		for _, queue := range []string{"q", "q.fifo"} {
			bubbleCase(t, logged+"/"+queue, func(t *testing.T, s *stack) {
				url := s.createLimited(queue, 2)
				s.sendJobs(url, 30)
				var calls bulkCalls

				r := s.run(worker.Options{QueueURL: url, HandlerTimeout: 20 * time.Second, BulkHandler: calls.of(failingOn("17", fail))})
				testcheck.Sleep(4 * time.Minute)

				calls.expectSizes(t, 30, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 1, 1, 1, 1)
				for _, m := range calls.messages() {
					if m.ReceiveCount > 1 && m.Body != "17" {
						t.Errorf("message %s was received again", m.Body)
					}
				}
				if got := r.log.Count(logged); got != 4 {
					t.Errorf("%d failures were logged, want 4", got)
				}
				r.expectMetric("leases_lost_total", 0)
				s.expect(url, "0", "0")
				s.expectDeadLetters(url, "17")
			})
		}
	}
}

// The handler returns five seconds late, just after a renewal was left out.
func TestLeasesAreRenewedAgainAfterATimeout(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q", nil)
		s.sendJobs(url, 3)
		var calls bulkCalls

		r := s.run(worker.Options{QueueURL: url, BulkSize: 3, HandlerTimeout: 12 * time.Second, BulkHandler: calls.of(func(_ context.Context, batch []worker.Message) []worker.Outcome {
			testcheck.Sleep(time.Duration(len(batch)) * 6 * time.Second)
			return all(batch, worker.Ack())
		})})
		testcheck.Sleep(2 * time.Minute)

		calls.expectSizes(t, 3, 1, 1, 1)
		r.expectMetric("leases_lost_total", 0)
		s.expect(url, "0", "0")
	})
}

func TestPartsOfAFailedCallKeepTheOrder(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.fourInAGroup()
		s.sendGroup(url, "other", "x")
		var calls bulkCalls

		s.run(worker.Options{QueueURL: url, BulkHandler: calls.of(failingOn("b", failedCalls["handler panicked"]))})
		testcheck.Sleep(10 * time.Second)

		if got, want := calls.deliveriesOf("g")+" "+calls.deliveriesOf("other"), "a1 b1 c1 d1 a1 b1 x1 x1"; got != want {
			t.Errorf("handled %q, want %q", got, want)
		}
		s.expect(url, "2", "1")
	})
}

// The call of all four fails, and the part with b then has an outcome of its own.
func TestLaterPartsOfAFailedCallDoNotOvertake(t *testing.T) {
	t.Parallel()
	for outcome, want := range map[worker.Outcome]string{
		worker.Retry():                 "a1 b1 b2 c2 d2",
		worker.RetryAfter(time.Second): "a1 b1 b2 c2 d2",
		worker.Wait(errDown):           "a1 b1 b1 c1 d1",
	} {
		bubbleCase(t, outcome.String(), func(t *testing.T, s *stack) {
			url := s.fourInAGroup()
			var calls bulkCalls
			parts := calls.of(func(_ context.Context, batch []worker.Message) []worker.Outcome {
				if isFirstOfB := has(batch, "b") && len(calls.sizes()) == 2; isFirstOfB {
					return all(batch, outcome)
				}
				return all(batch, worker.Ack())
			})

			s.run(worker.Options{QueueURL: url, BulkHandler: func(ctx context.Context, batch []worker.Message) []worker.Outcome {
				if len(batch) == 4 {
					panic("fault of a test")
				}
				return parts(ctx, batch)
			}})
			testcheck.Sleep(10 * time.Second)

			if got := calls.deliveriesOf("g"); got != want {
				t.Errorf("handled %q, want %q", got, want)
			}
			s.expect(url, "0", "0")
		})
	}
}

func TestSortedBatchDeletesNoOtherMessage(t *testing.T) {
	t.Parallel()
	for failing, wantCalls := range map[string]int{"none": 1, "c": 4} {
		bubbleCase(t, failing, func(t *testing.T, s *stack) {
			url := s.create("q", nil)
			s.send(url, "a", "b", "c")

			r := s.run(worker.Options{QueueURL: url, BulkHandler: func(_ context.Context, batch []worker.Message) []worker.Outcome {
				slices.Reverse(batch)
				outcomes := all(batch, worker.Ack())
				if batch[0].Body == failing {
					outcomes[0] = worker.Unfinished()
				}
				return outcomes
			}})
			testcheck.Sleep(20 * time.Second)
			testcheck.Must(t, r.end())

			r.expectMetric("batches_total", wantCalls)
			if left := strings.Join(s.drain(url), ""); left != strings.TrimPrefix(failing, "none") {
				t.Errorf("the queue has %q, want %s", left, failing)
			}
		})
	}
}

// The Worker cannot tell which message makes these handlers fail.
func TestNeighborsOfAHiddenCulpritAreHandled(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*testing.T, []worker.Message) []worker.Outcome{
		"retry": func(_ *testing.T, batch []worker.Message) []worker.Outcome {
			return all(batch, worker.RetryAfter(30*time.Second))
		},
		"Goexit": func(*testing.T, []worker.Message) []worker.Outcome {
			runtime.Goexit()
			return nil
		},
		"hang": func(t *testing.T, _ []worker.Message) []worker.Outcome {
			<-t.Context().Done()
			return nil
		},
	} {
		for _, queue := range []string{"q", "q.fifo"} {
			for _, maxReceives := range []int{0, 1, 3} {
				if name == "retry" && maxReceives == 0 {
					continue // A valid outcome divides nothing, so only the own call of a last attempt frees the neighbors.
				}
				bubbleCase(t, fmt.Sprint(name, "/", queue, "/", maxReceives), func(t *testing.T, s *stack) {
					url := s.createLimited(queue, maxReceives)
					s.sendJobs(url, 15)

					r := s.run(worker.Options{QueueURL: url, HandlerTimeout: time.Second, BulkHandler: failingOn("7", func(_ context.Context, batch []worker.Message) []worker.Outcome {
						return fail(t, batch)
					})})
					testcheck.Sleep(200 * time.Second)

					if maxReceives > 0 {
						s.expect(url, "0", "0")
						s.expectDeadLetters(url, "7")
						return
					}
					s.expect(url, "0", "1")
					if name == "hang" {
						r.expectMetric("stuck_handlers", 3)
					}
				})
			}
		}
	}
}

func TestValidOutcomesAreAppliedAsReturned(t *testing.T) {
	t.Parallel()
	retry := worker.RetryAfter(time.Hour)
	for _, count := range []int{1, 3, 4, 8, 16} {
		for _, outcomes := range [][2]worker.Outcome{{worker.Ack(), worker.Ack()}, {worker.Ack(), retry}, {retry, retry}} {
			stubCase(t, fmt.Sprint(count, outcomes), func(_ *testing.T, s *stack, c *stub) {
				c.deliver(5, strings.Split("0123456789", "")...) // Each gets a call of its own, because the Worker is new.
				r := s.run(worker.Options{Client: c, QueueURL: stubURL, BulkHandler: func(_ context.Context, batch []worker.Message) []worker.Outcome {
					return outcomes[:len(batch)]
				}})
				testcheck.Sleep(5 * time.Second)
				c.deliver(count, "a", "b")
				testcheck.Sleep(5 * time.Second)

				r.expectMetric("batches_total", 10+1)
			})
		}
	}
}

func TestNewPolicyLimitsAReceivedGroupToOneMessage(t *testing.T) {
	stubCase(t, "FIFO", func(t *testing.T, s *stack, c *stub) {
		c.onAttributes = func(_ context.Context, n int) (map[string]string, error) {
			if n <= 2 { // the reads at startup
				return nil, nil
			}
			return redrive("dead", 5), nil
		}
		c.deliver(1, "a", "b")
		var calls bulkCalls

		s.run(worker.Options{Client: c, QueueURL: stubURL + ".fifo", Refresh: time.Second, BulkWait: 3 * time.Second, BulkHandler: calls.taking(0)})
		testcheck.Sleep(4 * time.Second)

		calls.expectSizes(t, 1, 1)
	})
}

func TestLostLeaseCancelsABulkAndEndsItsParts(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q", nil)
		s.send(url, "a", "b", "c")
		var calls bulkCalls

		s.run(worker.Options{Client: s.rejectFirstLease("b"), QueueURL: url, BulkHandler: calls.of(func(ctx context.Context, _ []worker.Message) []worker.Outcome {
			if err := pass(ctx, time.Hour); !errors.Is(err, worker.ErrLeaseLost) {
				t.Errorf("the cause is %v, want ErrLeaseLost", err)
			}
			return nil
		})})
		testcheck.Sleep(20 * time.Second)

		calls.expectSizes(t, 3)
		s.expect(url, "0", "3")
	})
}

func TestCallsForABulkAreFull(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q", nil)
		s.sendJobs(url, 100)
		client := s.recorder(0)

		r := s.run(worker.Options{Client: client, QueueURL: url, BulkHandler: new(bulkCalls).taking(20 * time.Second)})
		testcheck.Sleep(time.Minute)

		if deletes, renewals := client.count(deleteAction), client.count(visibilityAction); deletes != 10 || renewals != 10 {
			t.Errorf("%d delete calls and %d renewal calls, want 10 of each", deletes, renewals)
		}
		s.expect(url, "0", "0")
		r.expectMetric("leases_lost_total", 0)
	})
}

// The retry in group g takes long, while the rest of the other group waits in the Worker.
func TestGroupsOfABulkAreSettledIndependently(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", nil)
		s.sendGroup(url, "g", "a")
		testcheck.Must(t, s.sendTogether(url, "other", "x", "y"))
		client := &faulty{Client: s.client, onVisible: func(*sqs.ChangeMessageVisibilityBatchInput) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
			testcheck.Sleep(10 * time.Second)
			return nil, nil
		}}
		var calls bulkCalls

		s.run(worker.Options{Client: client, QueueURL: url, BulkSize: 2, BulkHandler: calls.of(func(_ context.Context, batch []worker.Message) []worker.Outcome {
			outcomes := all(batch, worker.Ack())
			if batch[0].Body == "a" {
				outcomes[0] = worker.RetryAfter(time.Hour)
			}
			return outcomes
		})})
		testcheck.Sleep(5 * time.Second)

		calls.expectSizes(t, 2, 1)
	})
}

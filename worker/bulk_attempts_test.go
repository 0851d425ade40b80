package worker_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// neverReturning is a BulkHandler that ignores its context until the test ends.
func neverReturning(t *testing.T) worker.BulkHandler {
	return func(context.Context, []worker.Message) []worker.Outcome {
		<-t.Context().Done()
		return nil
	}
}

// The batch takes the first handler. Its messages return for their last attempts, and the culprit takes the second.
func TestHangOfAllBulkHandlersDeadLettersOnlyItsCulprit(t *testing.T) {
	t.Parallel()
	for _, queue := range []string{"q", "q.fifo"} {
		bubbleCase(t, queue, func(t *testing.T, s *stack) {
			url := s.createLimited(queue, 2)
			s.sendJobs(url, 10)

			r := s.run(worker.Options{QueueURL: url, Concurrency: 2, HandlerTimeout: time.Second, BulkHandler: failingOn("0", neverReturning(t))})
			testcheck.Sleep(5 * time.Minute)
			r.expectMetric("stuck_handlers", 2)
			r.expectMetric("given_back_total", 0)

			s.run(worker.Options{QueueURL: url, BulkHandler: new(bulkCalls).taking(0)})
			testcheck.Sleep(time.Minute)
			s.expect(url, "0", "0")
			s.expectDeadLetters(url, "0")
		})
	}
}

func TestStuckBulkHandlersAreReplacedOnlyToSaveAttempts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policyReads     int // that report a redrive policy
		calls, returned int
	}{"policy": {1000, 3, 0}, "no policy": {0, 1, 2}, "policy is removed": {1, 2, 1}} {
		stubCase(t, name, func(t *testing.T, s *stack, client *stub) {
			client.onAttributes = func(_ context.Context, n int) (map[string]string, error) {
				if n > c.policyReads {
					return nil, nil
				}
				return redrive("dead", 4), nil
			}
			client.deliver(4, "a", "b", "c")
			client.deliver(1, "never received")
			var calls bulkCalls

			r := s.run(worker.Options{Client: client, QueueURL: stubURL, Concurrency: 1, Prefetch: 1, BulkSize: 1, Refresh: 50 * time.Second, HandlerTimeout: time.Second, BulkHandler: calls.of(neverReturning(t))})
			testcheck.Sleep(29 * time.Second)
			calls.expectSizes(t, 1)
			testcheck.Sleep(5 * time.Minute)

			calls.expectSizes(t, slices.Repeat([]int{1}, c.calls)...)
			r.expectMetric("given_back_total", c.returned)
			if len(client.responses) != 1 {
				t.Error("the Worker has received although all its handlers are stuck")
			}
		})
	}
}

// The long poll that was open when the only handler started has brought two more messages.
func TestBulkHandlerThatOutlastsTheStopCostsNoOtherAttempt(t *testing.T) {
	t.Parallel()
	for _, stopTimeout := range []time.Duration{-1, 10 * time.Second} {
		stubCase(t, stopTimeout.String(), func(t *testing.T, s *stack, c *stub) {
			c.onAttributes = fixedAttributes(redrive("dead", 2))
			c.deliver(1, "slow")
			var calls bulkCalls
			r := s.run(worker.Options{Client: c, QueueURL: stubURL, Concurrency: 1, StopTimeout: stopTimeout, BulkHandler: calls.taking(time.Hour)})
			testcheck.Sleep(2 * time.Second)
			c.deliver(1, "a", "b")
			testcheck.Sleep(2 * time.Second)

			stopped := time.Now()
			testcheck.Must(t, r.end())

			calls.expectSizes(t, 1, 2)
			if delay := calls.timeOf(1).Sub(stopped); delay != stopTimeout/2 {
				t.Errorf("the second call began after %s, want %s", delay, stopTimeout/2)
			}
			r.expectMetric("given_back_total", 0)
		})
	}
}

// One after the other, the calls would take until second 60. In a shared call, one message could fail all others.
func TestLastAttemptsStayAloneLateInAStop(t *testing.T) {
	stubCase(t, "one handler", func(t *testing.T, s *stack, c *stub) {
		c.onAttributes = fixedAttributes(redrive("dead", 2))
		c.deliver(2, strings.Split("abcdefghij", "")...)
		var calls bulkCalls
		r := s.run(worker.Options{Client: c, QueueURL: stubURL, Concurrency: 1, BulkHandler: calls.taking(6 * time.Second)})
		testcheck.Sleep(time.Second)

		testcheck.Must(t, r.end())

		calls.expectSizes(t, slices.Repeat([]int{1}, 10)...)
		r.expectMetric("given_back_total", 0)
	})
}

// A Worker that is stopped without waiting for its handler stands for a process that the message has killed.
func TestMessageThatKillsItsWorkerLetsItsNeighborsGo(t *testing.T) {
	t.Parallel()
	for _, queue := range []string{"q", "q.fifo"} {
		for _, maxReceives := range []int{0, 3, 5} {
			bubbleCase(t, fmt.Sprint(queue, "/", maxReceives), func(t *testing.T, s *stack) {
				url := s.createLimited(queue, maxReceives)
				s.sendJobs(url, 30)

				for range cmp.Or(maxReceives, 5) {
					r := s.run(worker.Options{QueueURL: url, StopTimeout: -1, BulkHandler: failingOn("17", neverReturning(t))})
					testcheck.Sleep(5 * time.Second)
					if err := r.end(); !errors.Is(err, worker.ErrAbandoned) {
						t.Fatalf("Run returned %v, want ErrAbandoned", err)
					}
					testcheck.Sleep(time.Minute)
				}

				left := s.drain(url)
				if maxReceives > 0 {
					left = append(left, s.drain(strings.TrimSuffix(url, queue)+"dead-"+queue)...)
				}
				if !slices.Equal(left, []string{"17"}) {
					t.Errorf("%q are left, want only the culprit", left)
				}
			})
		}
	}
}

// attempts checks that a BulkHandler sees every receive of each message, and in FIFO order.
type attempts struct {
	t        *testing.T
	mu       sync.Mutex
	counts   map[string]int // the last receive count, by group and body
	position map[string]int // of the last message, by FIFO group
}

func nameOf(m worker.Message) string { return m.GroupID + "/" + m.Body }

func (a *attempts) note(m worker.Message, fifo bool) {
	a.mu.Lock()
	defer a.mu.Unlock()

	// The parts of a failed call repeat a count.
	if last := a.counts[nameOf(m)]; m.ReceiveCount > last+1 {
		a.t.Errorf("message %s has the receive count %d after %d", nameOf(m), m.ReceiveCount, last)
	}
	a.counts[nameOf(m)] = m.ReceiveCount

	position, err := strconv.Atoi(m.Body)
	if err != nil || fifo && position < a.position[m.GroupID] {
		a.t.Errorf("message %s follows %d", nameOf(m), a.position[m.GroupID])
	}
	a.position[m.GroupID] = position
}

// Each seed chooses the options, the poison messages, and when one Worker replaces another.
func TestHangsAndStopsCostNoHealthyMessage(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		for _, queue := range []string{"q", "q.fifo"} {
			bubbleCase(t, fmt.Sprint(queue, "/", seed), func(t *testing.T, s *stack) {
				drainWithHangsAndStops(t, s, queue, rand.New(rand.NewPCG(seed, 0)))
			})
		}
	}
}

func drainWithHangsAndStops(t *testing.T, s *stack, queue string, random *rand.Rand) {
	const messages, groups = 60, 20
	url := s.createLimited(queue, 2+random.IntN(2))
	s.sendInTurns(url, messages, groups)

	outlastsStop := new(bulkCalls).taking(time.Hour)
	poison := map[string]worker.BulkHandler{}
	order := random.Perm(messages)
	for i, fail := range []worker.BulkHandler{neverReturning(t), neverReturning(t), outlastsStop, outlastsStop, failedCalls["handler panicked"]} {
		poison[fmt.Sprint("g", order[i]%groups, "/", order[i]/groups)] = fail
	}

	seen := &attempts{t: t, counts: map[string]int{}, position: map[string]int{}}
	var healthy bulkCalls
	succeed := healthy.taking(time.Duration(1 + random.Int64N(int64(time.Second))))
	o := worker.Options{
		QueueURL: url, Concurrency: 1 + random.IntN(3), BulkSize: 5 + random.IntN(30), HandlerTimeout: 12 * time.Second, StopTimeout: 10 * time.Second,
		BulkHandler: func(ctx context.Context, batch []worker.Message) []worker.Outcome {
			handler := succeed
			for _, m := range batch {
				seen.note(m, queue == "q.fifo")
				if fail, ok := poison[nameOf(m)]; ok {
					handler = fail
				}
			}
			return handler(ctx, batch)
		},
	}

	for range 100 {
		r := s.run(o)
		testcheck.Sleep(time.Duration(random.Int64N(int64(90 * time.Second))))
		if err := r.end(); err != nil && !errors.Is(err, worker.ErrAbandoned) {
			t.Fatal(err)
		}
		if visible, inFlight := s.counts(url); visible == "0" && inFlight == "0" {
			break
		}
	}

	s.expect(url, "0", "0")
	s.expect(strings.TrimSuffix(url, queue)+"dead-"+queue, strconv.Itoa(len(poison)), "0")
	handled := map[string]bool{}
	for _, m := range healthy.messages() {
		handled[nameOf(m)] = true
	}
	if len(handled) != messages-len(poison) {
		t.Errorf("%d healthy messages were handled, want %d", len(handled), messages-len(poison))
	}
}

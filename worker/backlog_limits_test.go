package worker_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// connections is an HTTP client that limits its concurrent requests. Each takes at least 20 ms.
type connections struct {
	next    sqs.HTTPClient
	inUse   chan struct{}
	refuses bool // like a server's limit; otherwise a request waits, as in a client's pool
	refused atomic.Int64
}

func (s *stack) clientWith(c *connections) *sqs.Client {
	return sqs.New(s.client.Options(), func(o *sqs.Options) {
		c.next = o.HTTPClient
		o.HTTPClient = c
		o.Retryer = retry.AddWithMaxBackoffDelay(retry.NewStandard(), 50*time.Millisecond)
		o.RetryMaxAttempts = 0
	})
}

func (c *connections) Do(r *http.Request) (*http.Response, error) {
	if c.refuses && len(c.inUse) == cap(c.inUse) {
		c.refused.Add(1)
		return nil, errors.New("too many connections")
	}

	select {
	case c.inUse <- struct{}{}:
		defer func() { <-c.inUse }()
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}

	if err := pass(r.Context(), 20*time.Millisecond); err != nil {
		return nil, err
	}
	return c.next.Do(r)
}

// The groups limit the throughput, and a receive that waits for one would hold a connection that its delete needs.
//
// Twelve groups saturate a pool of eight, so the number of calls decides. Extra receives save calls, because more deletes
// share one. The order of simultaneous calls varies that gain by about as much as it amounts to in one second, which is how
// long an empty response limits the extra receives. That backlog therefore lasts six seconds.
func TestFewGroupsAreNoSlowerWithExtraReceives(t *testing.T) {
	t.Parallel()
	for _, job := range []struct{ groups, messages, pool int }{{1, 30, 8}, {12, 1200, 8}, {12, 180, 200}} {
		bubbleCase(t, fmt.Sprint(job), func(t *testing.T, s *stack) {
			drain := func(name string, receivers int) (time.Duration, polls) {
				s.create("dead-"+name, nil)
				attributes := redrive("dead-"+name, 3)
				attributes["ReceiveMessageWaitTimeSeconds"] = "20"
				url := s.create(name, attributes)
				s.sendInTurns(url, job.messages, job.groups)
				client := &pollCounter{SQS: s.clientWith(&connections{inUse: make(chan struct{}, job.pool)})}
				seen := newJournal()

				s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Receivers: receivers, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
					seen.add(m)
					return worker.Ack()
				}})
				testcheck.Eventually(t, time.Minute, "the queue is drained", func() bool { return len(seen.all()) == job.messages })
				return seen.all()[job.messages-1].at, client.now()
			}

			fixed, _ := drain("fixed.fifo", 4)
			took, got := drain("default.fifo", 0)

			t.Logf("%s against %s, with %+v", took, fixed, got)
			if took > fixed {
				t.Errorf("the backlog took %s, and only %s without extra receives", took, fixed)
			}
			if got.peak > 4+job.groups || job.groups == 1 && got.extra > 3 {
				t.Errorf("%d extra receives and %d at once for %d groups", got.extra, got.peak, job.groups)
			}
		})
	}
}

func TestExtraReceivesStayBelowAConnectionLimit(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.createLimited("q.fifo", 3)
		s.sendJobs(url, 600)
		limit := &connections{inUse: make(chan struct{}, 24), refuses: true}
		var j jobs
		s.run(worker.Options{Client: s.clientWith(limit), QueueURL: url, Concurrency: 100, Handler: j.taking(0)})

		testcheck.Sleep(400 * time.Millisecond)
		early, handled := limit.refused.Load(), j.finished.Load()
		j.await(t, 600)

		if later := limit.refused.Load() - early; early == 0 || later != 0 || handled > 400 {
			t.Errorf("%d calls were refused during the first %d jobs and %d later, want only some at first", early, handled, later)
		}
	})
}

func TestExtraReceivesResumeAfterAFailure(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", nil)
		client := s.pollCounter()
		client.afterExtra = func(_ context.Context, n int) error {
			if n == 1 {
				return errors.New("the response is lost")
			}
			return nil
		}
		s.sendJobs(url, 30)
		var j jobs
		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Handler: j.taking(0)})
		testcheck.Sleep(35 * time.Second)
		before := client.now().extra

		s.sendInTurns(url, 200, 200)
		j.await(t, 230)

		if more := client.now().extra - before; more < 5 {
			t.Errorf("%d extra receives in the second backlog, want at least 5", more)
		}
	})
}

// Each message has one attempt, and the network holds up responses for less than a long poll's time limit.
func TestExtraReceivesOutlastANetworkPause(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.createLimited("q", 1)
		s.sendJobs(url, 100)
		client := s.pollCounter()
		client.afterExtra = func(ctx context.Context, _ int) error { return pass(ctx, 19*time.Second) }
		var j jobs

		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Handler: j.taking(0)})
		testcheck.Sleep(time.Minute)

		j.expect(t, 100, 100)
		if client.now().extra == 0 {
			t.Error("the Worker made no extra receive")
		}
	})
}

func TestImmediateStopInABacklogReturnsAllMessages(t *testing.T) {
	t.Parallel()
	for _, queue := range []string{"q", "q.fifo"} {
		bubbleCase(t, queue, func(t *testing.T, s *stack) {
			url := s.create(queue, nil)
			s.sendJobs(url, 300)
			var j jobs
			r := s.run(worker.Options{Client: s.pollCounter(), QueueURL: url, Concurrency: 100, StopTimeout: -1, Handler: j.taking(0)})
			testcheck.Sleep(50 * time.Millisecond) // The third round of responses is on its way.

			testcheck.Must(t, r.end())

			s.expect(url, strconv.Itoa(300-int(j.finished.Load())), "0")
		})
	}
}

// The messages of an extra receive would arrive too late for a handler, and use up their only attempt.
func TestImmediateStopRulesOutExtraReceivesUnderARedrivePolicy(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.createLimited("q.fifo", 1)
		s.sendJobs(url, 50)
		client := s.pollCounter()
		var j jobs

		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, StopTimeout: -1, Handler: j.taking(0)})
		j.await(t, 50)

		if got := client.now().extra; got != 0 {
			t.Errorf("%d extra receives, want none", got)
		}
	})
}

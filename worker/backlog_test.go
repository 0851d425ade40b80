package worker_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/worker"
)

// polls counts receives. Extra ones are those whose input has a polling time of one second.
type polls struct{ open, peak, openLong, peakLong, extra int }

// pollCounter is a client that counts its receives.
type pollCounter struct {
	worker.SQS
	// afterExtra may delay the response to the nth extra receive, or replace it with an error. It may be nil.
	afterExtra func(ctx context.Context, n int) error

	mu    sync.Mutex
	polls polls
}

func (s *stack) pollCounter() *pollCounter {
	return &pollCounter{SQS: s.recorder(20 * time.Millisecond)}
}

func (c *pollCounter) update(change func(p *polls)) polls {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.polls)
	c.polls.peak = max(c.polls.peak, c.polls.open)
	c.polls.peakLong = max(c.polls.peakLong, c.polls.openLong)
	return c.polls
}

func (c *pollCounter) now() polls { return c.update(func(*polls) {}) }

func (c *pollCounter) ReceiveMessage(ctx context.Context, in *sqs.ReceiveMessageInput, options ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error) {
	c.update(func(p *polls) { p.open++ })
	defer c.update(func(p *polls) { p.open-- })

	if in.WaitTimeSeconds != 1 {
		c.update(func(p *polls) { p.openLong++ })
		defer c.update(func(p *polls) { p.openLong-- })
		return c.SQS.ReceiveMessage(ctx, in, options...)
	}

	n := c.update(func(p *polls) { p.extra++ }).extra
	out, err := c.SQS.ReceiveMessage(ctx, in, options...)
	if c.afterExtra != nil {
		err = errors.Join(err, c.afterExtra(ctx, n))
	}
	return out, err
}

// queueKinds are queues with a Worker's usual number of long polls on each.
var queueKinds = []struct {
	name                   string
	maxReceives, longPolls int
}{{"q", 0, 1}, {"q", 1, 1}, {"q.fifo", 0, 1}, {"q.fifo", 1, 4}}

func forEachQueueKind(t *testing.T, test func(t *testing.T, s *stack, url string, longPolls int)) {
	t.Helper()
	t.Parallel()
	for _, q := range queueKinds {
		bubbleCase(t, fmt.Sprint(q.name, "/", q.maxReceives), func(t *testing.T, s *stack) {
			test(t, s, s.createLimited(q.name, q.maxReceives), q.longPolls)
		})
	}
}

func (j *jobs) await(t *testing.T, finished int) {
	t.Helper()
	testcheck.Eventually(t, time.Minute, "the jobs have finished", func() bool { return int(j.finished.Load()) >= finished })
}

func TestIdleWorkerKeepsFewPollsAfterABurst(t *testing.T) {
	forEachQueueKind(t, func(t *testing.T, s *stack, url string, longPolls int) {
		s.sendJobs(url, 200)
		client := s.pollCounter()
		var j jobs
		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Handler: j.taking(0)})
		j.await(t, 200)

		testcheck.Elapse(1500 * time.Millisecond)
		after := client.now()
		if after.peak <= longPolls || after.open != longPolls {
			t.Errorf("%d receives during the burst and %d after it, want more than %d and then that many", after.peak, after.open, longPolls)
		}

		testcheck.Elapse(time.Minute)
		if idle := client.now(); idle.extra != after.extra || idle.peakLong != longPolls {
			t.Errorf("%d extra receives while idle, and up to %d long polls; want none and %d", idle.extra-after.extra, idle.peakLong, longPolls)
		}
	})
}

// A receive for one message is full whenever it is not empty.
func TestOccasionalMessagesCauseNoExtraReceives(t *testing.T) {
	forEachQueueKind(t, func(t *testing.T, s *stack, url string, longPolls int) {
		client := s.pollCounter()
		var j jobs
		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Handler: j.taking(0)})

		for i := range 20 {
			testcheck.Sleep(time.Second)
			s.sendTo(url, strconv.Itoa(i))
		}
		j.await(t, 20)

		if got := client.now(); got.extra != 0 || got.peak != longPolls {
			t.Errorf("%d extra receives and %d at once, want none and %d", got.extra, got.peak, longPolls)
		}
	})
}

func TestExplicitReceiversAreExact(t *testing.T) {
	forEachQueueKind(t, func(t *testing.T, s *stack, url string, _ int) {
		s.sendJobs(url, 100)
		client := s.pollCounter()
		var j jobs
		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Receivers: 3, Handler: j.taking(0)})
		j.await(t, 100)

		testcheck.Elapse(5 * time.Second)
		if got := client.now(); got.peak != 3 || got.open != 3 {
			t.Errorf("%d receives during the backlog and %d after it, want 3", got.peak, got.open)
		}
	})
}

func TestExtraReceivesLeaveLongJobsToOthers(t *testing.T) {
	forEachQueueKind(t, func(t *testing.T, s *stack, url string, _ int) {
		s.sendJobs(url, 100)
		client := s.pollCounter()
		var j jobs

		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 55, Handler: j.taking(20 * time.Second)})
		testcheck.Sleep(10 * time.Second)

		j.expect(t, 55, 0)
		s.expect(url, "45", "55")
		if client.now().extra == 0 {
			t.Error("the Worker made no extra receive")
		}
	})
}

func TestExtraReceivesAreLimited(t *testing.T) {
	testsize.Slow(t)
	bubble(t, func(t *testing.T, s *stack) {
		url := s.createLimited("q.fifo", 1)
		s.sendJobs(url, 400)
		client := s.pollCounter()
		var j jobs

		s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 1000, Handler: j.taking(0)})
		j.await(t, 400)

		if got := client.now().peak; got != 104 {
			t.Errorf("%d receives at once, want 4 long polls and 100 more", got)
		}
	})
}

// Each message has one attempt. The server becomes slow, and the Worker stops while responses are on their way.
func TestStopInABacklogUsesUpNoAttempt(t *testing.T) {
	t.Parallel()
	for _, queue := range []string{"q", "q.fifo"} {
		bubbleCase(t, queue, func(t *testing.T, s *stack) {
			const n = 300
			url := s.createLimited(queue, 1)
			s.sendJobs(url, n)
			slow := make(chan struct{})
			client := s.pollCounter()
			client.afterExtra = func(ctx context.Context, n int) error {
				if n == 5 {
					close(slow)
				}
				if n < 5 {
					return nil
				}
				return pass(ctx, 3*time.Second)
			}
			var j jobs
			r := s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Handler: j.taking(time.Second)})

			<-slow
			testcheck.Must(t, r.end())

			handled := int(j.finished.Load())
			s.expect(url, strconv.Itoa(n-handled), "0")
			if left := len(s.drain(url)); left == 0 || handled+left != n {
				t.Errorf("%d messages were handled and %d can still be received, want %d together", handled, left, n)
			}
		})
	}
}

// Each message has one attempt, so only a retry with the same attempt ID can get it.
func TestExtraReceiveRecoversALostResponse(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.createLimited("q.fifo", 1)
		s.sendJobs(url, 50)
		client := s.pollCounter()
		client.afterExtra = func(_ context.Context, n int) error {
			if n <= 10 {
				return errors.New("the response is lost")
			}
			return nil
		}
		var j jobs

		r := s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Handler: j.taking(0)})
		testcheck.Sleep(10 * time.Second)

		j.expect(t, 50, 50)
		r.expectMetric("failed_receives_total", 10)
	})
}

func TestExtraReceivesEndInAnOutage(t *testing.T) {
	t.Parallel()
	for queue, retried := range map[string]time.Duration{"q": time.Second, "q.fifo": 32 * time.Second} {
		bubbleCase(t, queue, func(t *testing.T, s *stack) {
			url := s.create(queue, nil)
			s.sendJobs(url, 100)
			var failures atomic.Int64
			client := s.pollCounter()
			client.afterExtra = func(context.Context, int) error {
				failures.Add(1)
				return errors.New("no way to the server")
			}
			s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 100, Visibility: 30 * time.Second, Handler: new(jobs).taking(time.Hour), StopTimeout: -1})

			testcheck.Sleep(retried + 2*time.Second)
			before := failures.Load()
			testcheck.Sleep(25 * time.Second)

			if later := failures.Load() - before; before == 0 || later != 0 {
				t.Errorf("%d extra receives failed at first and %d later, want only some at first", before, later)
			}
		})
	}
}

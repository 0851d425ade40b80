package worker_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

func TestJobSurvivesASilentRenewal(t *testing.T) {
	t.Parallel()
	for _, seconds := range []int{1, 2, 5, 10, 20, 30, 60} {
		visibility := time.Duration(seconds) * time.Second
		bubbleCase(t, visibility.String(), func(t *testing.T, s *stack) {
			url := s.create("q", nil)
			s.sendJobs(url, 3)
			client := s.recorder(20 * time.Millisecond)
			client.inject(visibilityAction, silence)
			var j jobs

			s.run(worker.Options{Client: client, QueueURL: url, Visibility: visibility, Handler: j.taking(3 * visibility)})
			testcheck.Sleep(5 * visibility)

			j.expect(t, 3, 3)
			s.expect(url, "0", "0")
		})
	}
}

// The first two renewals occupy both senders, and the others wait behind them.
func TestJobsSurviveSilenceOfAllSenders(t *testing.T) {
	t.Parallel()
	for _, visibility := range []time.Duration{4 * time.Second, 30 * time.Second} {
		bubbleCase(t, visibility.String(), func(t *testing.T, s *stack) {
			const count = 25
			url := s.create("q", nil)
			s.sendJobs(url, count)
			client := s.recorder(20 * time.Millisecond)
			client.inject(visibilityAction, silence, silence)
			var j jobs

			s.run(worker.Options{Client: client, QueueURL: url, Concurrency: count, Visibility: visibility, Handler: j.taking(3 * visibility)})
			testcheck.Sleep(5 * visibility)

			j.expect(t, count, count)
		})
	}
}

// Each response takes so long that only the first of two calls succeeds before the lease expires.
func TestJobSurvivesSlowRenewals(t *testing.T) {
	t.Parallel()
	for _, visibility := range []time.Duration{time.Second, 30 * time.Second} {
		bubbleCase(t, visibility.String(), func(t *testing.T, s *stack) {
			url := s.create("q", nil)
			s.sendJobs(url, 1)
			client := s.recorder(visibility * 3 / 10)
			var j jobs

			s.run(worker.Options{Client: client, QueueURL: url, Visibility: visibility, Handler: j.taking(3 * visibility)})
			testcheck.Sleep(5 * visibility)

			j.expect(t, 1, 1)
		})
	}
}

func TestNumberOfRenewals(t *testing.T) {
	t.Parallel()
	for takes, want := range map[time.Duration]int{12 * time.Second: 0, 301 * time.Second: 20} {
		bubbleCase(t, takes.String(), func(t *testing.T, s *stack) {
			url := s.create("q", nil)
			s.sendJobs(url, 1)
			client := s.recorder(20 * time.Millisecond)
			var j jobs

			s.run(worker.Options{Client: client, QueueURL: url, Handler: j.taking(takes)})
			testcheck.Sleep(takes + time.Minute)

			j.expect(t, 1, 1)
			if got := client.count(visibilityAction); got != want {
				t.Errorf("%d renewals, want %d", got, want)
			}
		})
	}
}

// The lease is shorter than the time limit of a call.
func TestOutcomeSurvivesASilentCall(t *testing.T) {
	t.Parallel()
	for silent, outcome := range map[action]worker.Outcome{deleteAction: worker.Ack(), visibilityAction: worker.RetryAfter(time.Hour)} {
		bubbleCase(t, outcome.String(), func(t *testing.T, s *stack) {
			url := s.create("q", map[string]string{"VisibilityTimeout": "10"})
			s.send(url, "x")
			client := s.recorder(0)
			client.inject(silent, silence)
			seen := newJournal()

			s.run(worker.Options{Client: client, QueueURL: url, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
				seen.add(m)
				return outcome
			}})
			testcheck.Sleep(time.Minute)

			if got, calls := seen.bodies(), client.count(silent); got != "x" || calls != 2 {
				t.Errorf("handled %q with %d calls, want one job and two calls", got, calls)
			}
		})
	}
}

// The first renewal reaches the server at second 18, the second one at second 15, and the handler returns between them.
func TestOutcomeWaitsForAnOvertakenRenewal(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q", map[string]string{"VisibilityTimeout": "20"})
		s.send(url, "x")
		var calls atomic.Int64
		client := &faulty{Client: s.client, onVisible: func(*sqs.ChangeMessageVisibilityBatchInput) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
			if calls.Add(1) == 1 {
				testcheck.Sleep(8 * time.Second)
			}
			return nil, nil
		}}

		s.run(worker.Options{Client: client, QueueURL: url, Handler: func(context.Context, worker.Message) worker.Outcome {
			testcheck.Sleep(16 * time.Second)
			return worker.RetryAfter(time.Hour)
		}})
		testcheck.Sleep(90 * time.Second)

		want := []int32{20, 20, 3600}
		if _, _, got := client.calls(); !slices.Equal(got, want) {
			t.Errorf("the Worker has set the visibility timeouts %v, want %v", got, want)
		}
	})
}

// The deletes of a and b occupy both senders, so only the second attempt to delete c1 is sent.
func TestGroupContinuesWhenItsDeleteWaitedForASender(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", map[string]string{"VisibilityTimeout": "10"})
		client := s.recorder(0)
		client.inject(deleteAction, silence, silence)
		seen := newJournal()
		s.run(worker.Options{Client: client, QueueURL: url, Handler: slowOnce(seen, 0, worker.Ack())})

		for _, body := range []string{"a", "b", "c1", "c2"} {
			s.sendGroup(url, body[:1], body)
			testcheck.Sleep(100 * time.Millisecond)
		}
		testcheck.Sleep(6 * time.Second)

		if got, want := seen.bodies(), "a b c1 c2"; got != want {
			t.Errorf("handled %q, want %q", got, want)
		}
	})
}

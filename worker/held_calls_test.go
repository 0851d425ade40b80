package worker_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// delayChanges returns a client that delays each call which has an entry with the given visibility timeout.
func (s *stack) delayChanges(seconds int32, delay time.Duration) *faulty {
	return &faulty{Client: s.client, onVisible: func(in *sqs.ChangeMessageVisibilityBatchInput) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
		for _, e := range in.Entries {
			if e.VisibilityTimeout == seconds {
				testcheck.Sleep(delay)
				break
			}
		}
		return nil, nil
	}}
}

// The renewal is in flight from second 10 to second 14, and the handler returns at second 11.
func TestOutcomeWaitsForARenewalInFlight(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{time.Second, time.Minute} {
		t.Run(delay.String(), func(t *testing.T) {
			bubble(t, func(t *testing.T, s *stack) {
				o := quiet(s.create("q", nil))
				s.send(o.QueueURL, "m")
				seen := newJournal()
				o.Client = s.delayChanges(20, 4*time.Second)
				o.Visibility = 20 * time.Second
				o.Handler = func(_ context.Context, m worker.Message) worker.Outcome {
					if seen.add(m) > 1 {
						return worker.Ack()
					}
					testcheck.Sleep(11 * time.Second)
					return worker.RetryAfter(delay)
				}

				s.run(o)
				testcheck.Sleep(90 * time.Second)

				want := 14*time.Second + delay
				if got := seen.all(); len(got) != 2 || got[1].at.Round(time.Second) != want {
					t.Errorf("the handler saw %v, want a second receive after %v", got, want)
				}
			})
		})
	}
}

// The Worker stops while it renews a message that waits for its group. The high concurrency leaves a sender free.
func TestReturnWaitsForARenewalInFlight(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", nil)
		s.sendGroup(url, "g", "handled", "waiting")
		client := s.delayChanges(20, 4*time.Second)
		r := s.run(worker.Options{
			Client: client, QueueURL: url, Concurrency: 100, Visibility: 20 * time.Second,
			Handler: func(context.Context, worker.Message) worker.Outcome {
				testcheck.Sleep(12 * time.Second)
				return worker.Ack()
			},
		})

		testcheck.Sleep(11 * time.Second)
		r.stop()
		testcheck.Elapse(2 * time.Second)
		if _, _, got := client.calls(); !slices.Equal(got, []int32{20, 20}) {
			t.Errorf("the Worker has set the visibility timeouts %v, want only the two renewals", got)
		}

		testcheck.Must(t, r.end())
		s.expect(url, "1", "0")
	})
}

// Once the first message of a group is visible, the whole group can be received. So the others are returned first.
func TestRetryWaitsUntilTheRestOfItsGroupIsReturned(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", nil)
		s.sendGroup(url, "g", "1", "2")
		client := s.delayChanges(0, 4*time.Second)
		s.run(worker.Options{Client: client, QueueURL: url, Handler: func(context.Context, worker.Message) worker.Outcome {
			return worker.RetryAfter(time.Minute)
		}})

		for _, want := range [][]int32{{0}, {0, 60}} {
			testcheck.Elapse(3 * time.Second)
			if _, _, got := client.calls(); !slices.Equal(got, want) {
				t.Errorf("the Worker has set the visibility timeouts %v, want %v", got, want)
			}
		}
	})
}

// Slow calls keep the senders busy, so that the outcomes of several handlers share a batch.
func TestEachEntryOfABatchKeepsItsDelay(t *testing.T) {
	t.Parallel()
	testcheck.InBothOrders(t, []string{"40s", "20s", "60s", "30s"}, func(t *testing.T, delays []string) {
		bubble(t, func(t *testing.T, s *stack) {
			url := s.create("q", nil)
			seen := newJournal()
			handler := func(_ context.Context, m worker.Message) worker.Outcome {
				if m.ReceiveCount > 1 {
					seen.add(m)
					return worker.Ack()
				}
				delay, _ := time.ParseDuration(m.Body) // Each body is a duration.
				return worker.RetryAfter(delay)
			}
			client := s.delayChanges(1, 2*time.Second)
			s.run(worker.Options{Client: client, QueueURL: url, Concurrency: 10, Visibility: time.Hour, Handler: handler})

			for _, body := range append([]string{"1s", "1s"}, delays...) {
				s.send(url, body)
				testcheck.Elapse(100 * time.Millisecond)
			}
			testcheck.Sleep(70 * time.Second)

			if _, _, got := client.calls(); len(got) != 6 {
				t.Errorf("the Worker has set the visibility timeouts %v, want one for each of the six messages", got)
			}
			if got, want := seen.bodies(), "1s 1s 20s 30s 40s 60s"; got != want {
				t.Errorf("the messages came back as %q, want %q", got, want)
			}
		})
	})
}

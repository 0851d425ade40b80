package worker_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/worker"
)

// rejectFirstLease returns a client on which each visibility change fails for the first receive of one message.
func (s *stack) rejectFirstLease(body string) worker.SQS {
	var handles sync.Map
	rejecting := &faulty{Client: s.client, onVisible: func(in *sqs.ChangeMessageVisibilityBatchInput) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
		out := new(sqs.ChangeMessageVisibilityBatchOutput)
		for _, e := range in.Entries {
			if _, ok := handles.Load(*e.ReceiptHandle); ok {
				out.Failed = append(out.Failed, failedEntry(e.Id, "ReceiptHandleIsInvalid", true))
				continue
			}

			one, err := s.client.ChangeMessageVisibilityBatch(s.t.Context(), &sqs.ChangeMessageVisibilityBatchInput{
				QueueUrl: in.QueueUrl, Entries: []types.ChangeMessageVisibilityBatchRequestEntry{e},
			})
			if err != nil {
				return nil, err
			}
			out.Failed = append(out.Failed, one.Failed...)
		}
		return out, nil
	}}

	return receiver{rejecting, func(m types.Message) {
		if *m.Body == body && m.Attributes["ApproximateReceiveCount"] == "1" {
			handles.Store(*m.ReceiptHandle, true)
		}
	}}
}

// slowOnce returns a handler that ignores its context for d on the first receive of the message "slow", and then returns o.
func slowOnce(seen *journal, d time.Duration, o worker.Outcome) worker.Handler {
	return func(_ context.Context, m worker.Message) worker.Outcome {
		if seen.add(m) > 1 || m.Body != "slow" {
			return worker.Ack()
		}
		testcheck.Sleep(d)
		return o
	}
}

// The renewal of b1 is rejected at second 15, while its group waits for the only handler.
func TestPrefetchedGroupRestartsAfterALostLease(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", nil)
		s.sendGroup(url, "a", "slow")
		seen := newJournal()
		r := s.run(worker.Options{
			Client: s.rejectFirstLease("b1"), QueueURL: url, Concurrency: 1, Prefetch: 10, HandlerTimeout: time.Minute,
			Handler: slowOnce(seen, 20*time.Second, worker.Ack()),
		})
		testcheck.Sleep(time.Second)
		testcheck.Must(t, s.sendTogether(url, "b", "b1", "b2"))
		testcheck.Sleep(time.Minute)

		if got, want := seen.bodies(), "slow b1 b2"; got != want {
			t.Fatalf("handled %q, want %q", got, want)
		}
		if got := seen.all()[1].count; got != 2 {
			t.Errorf("b1 was handled on receive %d, want 2", got)
		}
		r.expectMetric("leases_lost_total", 1)
		r.expectMetric("stuck_handlers", 0)
		s.expect(url, "0", "0")
	})
}

// sendTogether sends one batch to a FIFO group, so that a waiting receive gets all of its messages.
func (s *stack) sendTogether(url, group string, bodies ...string) error {
	in := &sqs.SendMessageBatchInput{QueueUrl: &url}
	for _, body := range bodies {
		in.Entries = append(in.Entries, types.SendMessageBatchRequestEntry{
			Id: &body, MessageBody: &body, MessageGroupId: &group, MessageDeduplicationId: &body,
		})
	}
	_, err := s.client.SendMessageBatch(s.t.Context(), in)
	return err
}

// The message moves to the dead-letter queue at second 30, and its successor arrives on its only allowed receive.
func TestOutcomeAfterALostLeaseChangesNothing(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		url := s.createLimited("q.fifo", 1)
		s.sendGroup(url, "g", "slow", "1")
		seen := newJournal()
		r := s.run(worker.Options{Client: s.rejectFirstLease("slow"), QueueURL: url, Handler: slowOnce(seen, 40*time.Second, worker.Retry())})
		testcheck.Sleep(time.Minute)

		if got, want := seen.bodies(), "slow 1"; got != want {
			t.Errorf("handled %q, want %q", got, want)
		}
		r.expectMetric("failed_settlements_total", 0)
	})
}

// A second response arrives while the first message of a group is in its handler, which then fails.
func TestWhichSuccessorsAreReturned(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		later            []string
		handled, changes string
	}{
		"the redelivered group": {[]string{"slow", "1"}, "slow slow 1", "0 at 5s"},
		"a later message":       {[]string{"2"}, "slow", "0 at 5s, 0 at 5s"},
	} {
		stubCase(t, name, func(t *testing.T, s *stack, c *stub) {
			seen := newJournal()
			c.deliver(1, "slow", "1")
			s.run(worker.Options{Client: c, QueueURL: stubURL + ".fifo", Handler: slowOnce(seen, 5*time.Second, worker.Unfinished())})
			testcheck.Sleep(time.Second)
			c.deliver(2, test.later...)
			testcheck.Sleep(time.Minute)

			if got := seen.bodies(); got != test.handled {
				t.Errorf("handled %q, want %q", got, test.handled)
			}
			c.expectChanges(test.changes)
		})
	}
}

func TestEndOfALease(t *testing.T) {
	t.Parallel()
	const rejected = "InvalidParameterValue"
	failOnly := func(number int, code string) func(int, int32) string {
		return func(n int, _ int32) string { return map[int]string{number: code}[n] }
	}

	for name, test := range map[string]struct {
		visibility, lostAt time.Duration
		onChange           func(int, int32) string
		changes            string
		warnings           int
	}{
		"12 hours at once": {visibility: 12 * time.Hour, lostAt: 12 * time.Hour, warnings: 1},
		"last renewal is shorter": {
			visibility: 7 * time.Hour, lostAt: 12 * time.Hour, warnings: 1,
			changes: "25200 at 3h30m0s, 18000 at 7h0m0s",
		},
		"last renewal fails once": {
			visibility: 7 * time.Hour, lostAt: 12 * time.Hour, warnings: 1, onChange: failOnly(2, "InternalError"),
			changes: "25200 at 3h30m0s, 18000 at 7h0m0s, 11700 at 8h45m0s",
		},
		"server's limit is earlier": {
			visibility: 7 * time.Hour, lostAt: 12*time.Hour - 2*time.Second, warnings: 1, onChange: failOnly(2, rejected),
			changes: "25200 at 3h30m0s, 18000 at 7h0m0s, 17998 at 7h0m0s",
		},
		"a safe renewal would shorten the lease": {
			visibility: 12*time.Hour - time.Second, lostAt: 12*time.Hour - time.Second, warnings: 1, onChange: failOnly(1, rejected),
			changes: "21600 at 5h59m59.5s",
		},
		"retry after a slow failure": {
			visibility: 30 * time.Second, lostAt: 25 * time.Second,
			onChange: func(n int, _ int32) string {
				if n > 1 {
					return rejected
				}
				testcheck.Sleep(5 * time.Second)
				return "InternalError"
			},
			changes: "30 at 15s, 30 at 25s",
		},
	} {
		stubCase(t, name, func(t *testing.T, s *stack, c *stub) {
			c.onChange = test.onChange
			c.deliver(1, "x")
			cause := make(chan error, 1)
			o := quiet(stubURL)
			o.Client = c
			o.Visibility = test.visibility
			o.Handler = func(ctx context.Context, _ worker.Message) worker.Outcome {
				cause <- pass(ctx, 13*time.Hour)
				return worker.Unfinished()
			}
			r := s.run(o)

			if err := <-cause; !errors.Is(err, worker.ErrLeaseLost) || time.Since(c.begin) != test.lostAt {
				t.Errorf("cancelled after %s with the cause %v, want %s and ErrLeaseLost", time.Since(c.begin), err, test.lostAt)
			}
			c.expectChanges(test.changes)
			if got := r.log.Count("cannot be renewed beyond 12 hours"); got != test.warnings {
				t.Errorf("%d warnings, want %d", got, test.warnings)
			}
		})
	}
}

func TestSettlementAtTheEndOfALease(t *testing.T) {
	t.Parallel()
	stubCase(t, "a rejected delay does not become an immediate retry", func(_ *testing.T, s *stack, c *stub) {
		c.onChange = func(int, int32) string { return "InvalidParameterValue" }
		c.deliver(1, "slow")
		o := quiet(stubURL)
		o.Client = c
		o.Visibility = 12 * time.Hour
		o.Handler = slowOnce(newJournal(), 12*time.Hour-time.Second, worker.RetryAfter(time.Minute))
		s.run(o)
		testcheck.Sleep(12 * time.Hour)

		c.expectChanges("1 at 11h59m59s")
	})

	stubCase(t, "a delete gets five attempts after the lease", func(t *testing.T, s *stack, c *stub) {
		c.onChange = func(int, int32) string { return "InternalError" }
		c.deleteErr = errors.New("no way to the server")
		c.deliver(1, "slow")
		s.run(worker.Options{Client: c, QueueURL: stubURL, Handler: slowOnce(newJournal(), time.Minute, worker.Ack())})
		testcheck.Sleep(2 * time.Minute)

		if _, _, deletes := c.calls(); deletes != 5 {
			t.Errorf("%d attempts to delete, want 5", deletes)
		}
	})

	stubCase(t, "a message that is being returned is not lost", func(t *testing.T, s *stack, c *stub) {
		c.onChange = func(_ int, seconds int32) string {
			if seconds == 0 {
				return ""
			}
			testcheck.Sleep(2 * time.Second)
			return "MessageNotInflight"
		}
		c.deliver(1, "slow", "waiting")
		r := s.run(worker.Options{Client: c, QueueURL: stubURL + ".fifo", Handler: slowOnce(newJournal(), 25*time.Second, worker.Ack())})
		testcheck.Sleep(16 * time.Second)
		testcheck.Must(t, r.end())

		r.expectMetric("leases_lost_total", 1)
		r.expectMetric("given_back_total", 1)
	})
}

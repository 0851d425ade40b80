package worker_test

import (
	"context"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/worker"
)

// Each outcome redelivers the message at the expected time, or never.
func TestOutcomes(t *testing.T) {
	t.Parallel()
	const never = time.Duration(-1)
	for name, test := range map[string]struct {
		first func() worker.Outcome
		back  time.Duration
	}{
		"ack":              {worker.Ack, never},
		"drop":             {worker.Drop, never},
		"retry":            {worker.Retry, 0},
		"retry after":      {after(5 * time.Second), 5 * time.Second},
		"rounded up":       {after(5*time.Second + 1), 6 * time.Second},
		"under a second":   {after(time.Millisecond), time.Second},
		"after nothing":    {after(0), 0},
		"after less":       {after(-time.Hour), 0},
		"unfinished":       {worker.Unfinished, 30 * time.Second},
		"no outcome":       {func() worker.Outcome { return worker.Outcome{} }, 30 * time.Second},
		"panic":            {func() worker.Outcome { panic("fault of a test") }, 30 * time.Second},
		"end of goroutine": {func() worker.Outcome { runtime.Goexit(); return worker.Ack() }, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *stack) {
				url := s.create("q", nil)
				seen := newJournal()
				// With a wait of 7 s, no poll ends at the moment when the message becomes visible.
				o := worker.Options{QueueURL: url, Wait: 7 * time.Second}
				o.Handler = func(_ context.Context, m worker.Message) worker.Outcome {
					if seen.add(m) > 1 {
						return worker.Ack()
					}
					return test.first()
				}
				r := s.run(o)
				s.send(url, "x")
				testcheck.Sleep(max(test.back, 0) + 2*time.Minute)
				s.expect(url, "0", "0")
				notes := seen.all()
				want := 2
				if test.back == never {
					want = 1
				}
				if len(notes) != want {
					t.Fatalf("handled %v, want %d times", notes, want)
				}
				if want == 2 {
					if got := notes[1].at - notes[0].at; got < test.back || got > test.back+time.Second {
						t.Errorf("came back after %s, want %s", got, test.back)
					}
					if notes[1].count != 2 {
						t.Errorf("came back with receive count %d", notes[1].count)
					}
				}
				if got := r.log.Count("retry delay shortened"); got != 0 {
					t.Errorf("%d warnings of a cut", got)
				}
				if err := r.end(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func after(d time.Duration) func() worker.Outcome {
	return func() worker.Outcome { return worker.RetryAfter(d) }
}

// A retry is at most 12 hours after the receive, not after the outcome.
func TestRetryAfterIsCut(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct{ takes, after time.Duration }{
		"at once":        {0, math.MaxInt64},
		"after 11 hours": {11 * time.Hour, 12 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *stack) {
				url := s.create("q", map[string]string{"VisibilityTimeout": "600"})
				started := make(chan struct{})
				o := quiet(url)
				o.StopTimeout = 12 * time.Hour
				o.Handler = func(ctx context.Context, _ worker.Message) worker.Outcome {
					close(started)
					if err := pass(ctx, test.takes); err != nil {
						t.Error(err)
					}
					return worker.RetryAfter(test.after)
				}
				s.send(url, "x")
				begin := time.Now()
				r := s.run(o)
				<-started
				testcheck.Must(t, r.end()) // nobody receives while the hours pass
				if got := r.log.Count("level=WARN msg=\"retry delay shortened to end 12 hours"); got != 1 {
					t.Errorf("%d warnings", got)
				}
				testcheck.Sleep(12*time.Hour - 5*time.Second - time.Since(begin))
				s.expect(url, "0", "1")
				testcheck.Sleep(6 * time.Second)
				s.expect(url, "1", "0")
			})
		})
	}
}

// A message dropped on its last allowed receive reaches the dead-letter queue once. One dropped
// earlier is deleted.
func TestDropAtTheLastReceive(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		t.Run("q"+suffix, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *stack) {
				dead := s.create("dead"+suffix, nil)
				url := s.create("q"+suffix, redrive("dead"+suffix, 3))
				seen := newJournal()
				s.run(worker.Options{QueueURL: url, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
					n := seen.add(m)
					if m.Body == "early" || n == 3 {
						return worker.Drop()
					}
					return worker.Retry()
				}})
				for _, body := range []string{"early", "late", "later"} {
					if suffix == "" {
						s.send(url, body)
					} else {
						s.sendGroup(url, "g", body)
					}
				}
				testcheck.Sleep(time.Hour)
				s.expect(url, "0", "0")
				if got := len(seen.all()); got != 1+3+3 {
					t.Errorf("handled %d times: %s", got, seen.bodies())
				}
				if got := s.drain(dead); len(got) != 2 || got[0]+got[1] != "latelater" && got[0]+got[1] != "laterlate" {
					t.Errorf("the dead-letter queue has %v", got)
				}
			})
		})
	}
}

// A running Worker notices when a redrive policy is added or removed.
func TestPolicyIsReadAgain(t *testing.T) {
	bubble(t, func(t *testing.T, s *stack) {
		dead := s.create("dead", nil)
		url := s.create("q", nil)
		s.run(worker.Options{QueueURL: url, Handler: func(context.Context, worker.Message) worker.Outcome { return worker.Drop() }})
		set := func(attributes map[string]string) {
			setAttributes(t, s.client, url, attributes)
			testcheck.Sleep(2 * time.Minute)
		}
		s.send(url, "before")
		testcheck.Sleep(time.Minute)
		set(redrive("dead", 1))
		s.send(url, "during")
		testcheck.Sleep(time.Minute)
		set(map[string]string{"RedrivePolicy": ""})
		s.send(url, "after")
		testcheck.Sleep(time.Minute)
		s.expect(url, "0", "0")
		if got := s.drain(dead); len(got) != 1 || got[0] != "during" {
			t.Errorf("the dead-letter queue has %v", got)
		}
	})
}

// A dropped message is not released forever if its queue does not move it: because the dead-letter
// queue is missing, or because its receive count continues from a source queue.
func TestDropWhereNothingMoves(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		t.Run("gone"+suffix, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *stack) {
				dead := s.create("dead"+suffix, nil)
				url := s.create("q"+suffix, redrive("dead"+suffix, 2))
				_, err := s.client.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: &dead})
				testcheck.Must(t, err)
				s.dropAll(url, suffix, 3)
			})
		})
		t.Run("carried on"+suffix, func(t *testing.T) {
			bubble(t, func(_ *testing.T, s *stack) {
				s.create("last"+suffix, nil)
				dead := s.create("dead"+suffix, redrive("last"+suffix, 2))
				url := s.create("q"+suffix, redrive("dead"+suffix, 3))
				s.run(worker.Options{QueueURL: url, Handler: func(context.Context, worker.Message) worker.Outcome { return worker.Retry() }})
				s.dropAll(dead, suffix, 1, url)
			})
		})
	}
}

// dropAll sends a message, has a Worker drop it on every delivery from url except its first
// receive, and checks the number of deliveries.
func (s *stack) dropAll(url, suffix string, want int, sendTo ...string) {
	s.t.Helper()
	for _, to := range append(sendTo, url)[:1] {
		if suffix == "" {
			s.send(to, "x")
		} else {
			s.sendGroup(to, "g", "x")
		}
	}
	seen := newJournal()
	r := s.run(worker.Options{QueueURL: url, Handler: func(_ context.Context, m worker.Message) worker.Outcome {
		switch n := seen.add(m); {
		case n > 20: // an endless loop
			return worker.Ack()
		case m.ReceiveCount == 1:
			return worker.Retry()
		}
		return worker.Drop()
	}})
	testcheck.Sleep(3 * time.Minute)
	s.expect(url, "0", "0")
	if got := len(seen.all()); got != want {
		s.t.Errorf("handled %d times, want %d", got, want)
	}
	if got := r.log.Count("level=WARN msg=\"deleting dropped message because the queue does not move it"); got != 1 {
		s.t.Errorf("%d warnings", got)
	}
}

func TestOutcomeString(t *testing.T) {
	for want, o := range map[string]worker.Outcome{"retry": worker.Retry(), "retry_after 1m0s": worker.RetryAfter(time.Minute)} {
		if got := o.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The message has been received more often than the queue's new policy allows.
func TestMessageBeyondANewPolicyIsMadeVisible(t *testing.T) {
	t.Parallel()
	stubCase(t, "retried under a declared policy", func(_ *testing.T, s *stack, c *stub) {
		c.onAttributes = fixedAttributes(map[string]string{"QueueArn": "arn:q"})
		c.deliver(5, "slow")
		s.run(worker.Options{Client: c, QueueURL: stubURL, MaxAttempts: 3, DeadLetterQueue: "dead", Handler: slowOnce(newJournal(), time.Second, worker.Retry())})
		testcheck.Sleep(time.Minute)

		c.expectChanges("0 at 1s")
	})

	stubCase(t, "dropped after a policy was added", func(_ *testing.T, s *stack, c *stub) {
		c.onAttributes = func(_ context.Context, n int) (map[string]string, error) {
			if n == 1 {
				return nil, nil
			}
			return redrive("dead", 3), nil
		}
		c.deliver(5, "slow")
		s.run(worker.Options{Client: c, QueueURL: stubURL, Refresh: time.Second, Handler: slowOnce(newJournal(), 2*time.Second, worker.Drop())})
		testcheck.Sleep(time.Minute)

		c.expectChanges("0 at 2s")
	})
}

func TestHandlersContextEndsWhenItReturns(t *testing.T) {
	stubCase(t, "ack", func(t *testing.T, s *stack, c *stub) {
		c.deliver(1, "x")
		contexts := make(chan context.Context, 1)
		s.run(worker.Options{Client: c, QueueURL: stubURL, Handler: func(ctx context.Context, _ worker.Message) worker.Outcome {
			contexts <- ctx
			return worker.Ack()
		}})
		testcheck.Sleep(time.Second)

		if (<-contexts).Err() == nil {
			t.Error("the context is still active, want it cancelled")
		}
	})
}

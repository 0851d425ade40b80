package publisher_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/publisher"
)

func TestRetryKeepsItsIDsAndItsPlace(t *testing.T) {
	for name, failure := range map[string]reply{
		"throttled":      {err: errThrottled},
		"lost response":  {err: io.ErrUnexpectedEOF},
		"silent":         {silent: true},
		"SDK timed out":  {err: &smithy.OperationError{Err: &smithy.CanceledError{Err: context.DeadlineExceeded}}},
		"failed entries": {failed: map[string]string{"a1": "InternalError", "a2": "RequestThrottled"}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *scripted) {
				c.script = replies(map[int]reply{2: failure})
				p := c.open(publisher.Options{QueueURL: "q.fifo"})
				results := []<-chan error{start(t.Context(), p, "a0"), start(t.Context(), p, "a1"), start(t.Context(), p, "a2")}
				testcheck.Elapse(roundTrip)
				results = append(results, start(t.Context(), p, "a3"))
				for _, result := range results {
					testcheck.Must(t, <-result)
				}

				c.expectBatches("a0 | a1 a2 | a1 a2 a3")
				for i, first := range c.all()[1].entries {
					expectEqual(t, "the retry's ID", *c.all()[2].entries[i].MessageDeduplicationId, *first.MessageDeduplicationId)
				}
			})
		})
	}
}

func TestPauseDoublesUntilAMessageIsStored(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = func(a attempt) reply {
			if a.number == 9 || a.number == 11 {
				return reply{}
			}
			return reply{err: errThrottled}
		}
		publishAll(t, c.open(publisher.Options{QueueURL: "q.fifo"}), words(series("a", 0, 10)))

		attempts := c.all()
		for i, limit := range []int64{100, 200, 400, 800, 1600, 3200, 5000, 5000, 0, 100} {
			pause := attempts[i+1].at.Sub(attempts[i].at) - roundTrip
			if ms := pause.Milliseconds(); ms < limit/2 || ms > limit {
				t.Errorf("the pause after attempt %d is %s, want %d to %d ms", i+1, pause, limit/2, limit)
			}
		}
	})
}

func TestManyGroupsDoNotFloodAFailingServer(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = always(reply{err: errThrottled})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()

		_, err := c.open(publisher.Options{QueueURL: "q.fifo"}).PublishAll(ctx, generate(1000, inOwnGroup))
		expectIs(t, err, context.DeadlineExceeded)
		if got := len(c.all()); got > 800 {
			t.Errorf("got %d requests in 10 s, want at most 8 in 100 ms", got)
		}
	})
}

func TestRetriesAreLoggedEveryTenSeconds(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		var log testcheck.Log
		p := c.open(publisher.Options{QueueURL: "http://host/q.fifo", Logger: slog.New(slog.NewTextHandler(&log, nil))})
		publishAll(t, p, generate(100, inOwnGroup))
		expectEqual(t, "the records of a healthy publisher", log.Count("level="), 0)

		c.script = always(reply{err: errThrottled})
		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
		defer cancel()
		_, err := p.PublishAll(ctx, generate(100, inOwnGroup))

		expectIs(t, err, context.DeadlineExceeded)
		expectEqual(t, "the warnings", log.Count("WARN", "retrying", "queue=q.fifo", errThrottled.Error()), 3)
	})
}

func TestRetriesEndWithinTheDeduplicationWindow(t *testing.T) {
	for want, failure := range map[error]reply{errThrottled: {err: errThrottled}, context.DeadlineExceeded: {silent: true}} {
		bubble(t, func(t *testing.T, c *scripted) {
			c.script = always(failure)
			begin := time.Now()
			_, err := c.open(publisher.Options{QueueURL: "q.fifo"}).Publish(t.Context(), message("a0"))

			expectIs(t, err, want)
			expectText(t, err, "within 4m0s")
			if took := time.Since(begin); took < 4*time.Minute || took > 4*time.Minute+30*time.Second {
				t.Errorf("Publish took %s, want 4 to 4.5 minutes", took)
			}
		})
	}
}

func TestRetriesEndWhileTheIteratorBlocks(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = always(reply{err: errThrottled})
		begin := time.Now()
		n, err := c.open(publisher.Options{QueueURL: "q.fifo"}).PublishAll(t.Context(), generate(2, func(i int) publisher.Message {
			testcheck.Sleep(time.Duration(i) * time.Hour)
			return message("a")
		}))

		expectEqual(t, "n", n, 0)
		expectIs(t, err, errThrottled)
		attempts := c.all()
		if last := attempts[len(attempts)-1].at.Sub(begin); last >= 4*time.Minute {
			t.Errorf("the last attempt began after %s, want less than 4 minutes", last)
		}
	})
}

func TestMessageExpiresWhileNewerOnesHaveTheirTurns(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = always(reply{silent: true})
		p := c.open(publisher.Options{QueueURL: "q", MaxInFlight: 1})
		begin := time.Now()
		old := start(t.Context(), p, "a0")
		testcheck.Sleep(3 * time.Minute)
		for _, body := range strings.Fields(series("b", 0, 9) + " c0 " + series("d", 0, 9) + " e0") {
			start(t.Context(), p, body)
		}

		expectText(t, <-old, "within 4m0s")
		expectEqual(t, "the duration", time.Since(begin), 4*time.Minute)
	})
}

func TestRejectedBatchIsResentSingly(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = func(a attempt) reply {
			if a.has("a2") {
				return reply{err: &types.InvalidMessageContents{}}
			}
			return reply{}
		}
		p := c.open(publisher.Options{QueueURL: "q.fifo", MaxInFlight: 1})
		begin := time.Now()
		start(t.Context(), p, "a0")
		earlier := start(t.Context(), p, "a1")
		invalid := start(t.Context(), p, "a2")
		later := start(t.Context(), p, "a3")

		expectIs(t, <-earlier, nil)
		expectCode(t, <-invalid, "InvalidMessageContents")
		expectIs(t, <-later, nil)
		c.expectBatches("a0 | a1 a2 a3 | a1 | a2 | a3")
		expectEqual(t, "the duration", time.Since(begin), 5*roundTrip)
	})
}

func TestFailedEntry(t *testing.T) {
	for name, test := range map[string]struct {
		queue, body, code         string
		resent, overtaken, passed bool
	}{
		"overtaken":         {queue: "q.fifo", body: "a0", code: "InternalError", overtaken: true, passed: true},
		"last of its group": {queue: "q.fifo", body: "a1", code: "InternalError", resent: true},
		"standard queue":    {queue: "q", body: "a0", code: "InternalError", resent: true},
		"invalid":           {queue: "q.fifo", body: "a0", code: "InvalidMessageContents", passed: true},
		"invalid and last":  {queue: "q.fifo", body: "a1", code: "InvalidMessageContents"},
		"invalid, standard": {queue: "q", body: "a0", code: "InvalidMessageContents"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *scripted) {
				c.script = replies(map[int]reply{2: {failed: map[string]string{test.body: test.code}}})
				p := c.open(publisher.Options{QueueURL: test.queue, MaxInFlight: 1})
				_, err := p.PublishAll(t.Context(), words("x0 a0 a1 b0"))

				if test.resent {
					expectIs(t, err, nil)
					c.expectBatches("x0 | a0 a1 b0 | " + test.body)
					return
				}
				expectCode(t, err, test.code)
				expectEqual(t, "the error is ErrOvertaken", errors.Is(err, publisher.ErrOvertaken), test.overtaken)
				expectEqual(t, "the error mentions a later message", strings.Contains(err.Error(), "later message"), test.passed)
				c.expectBatches("x0 | a0 a1 b0")
			})
		})
	}
}

// Eight requests of one group fail together. From then on, the messages share one request.
func TestConcurrentFailuresCauseOnePause(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = always(reply{err: errThrottled})
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		_, err := c.open(publisher.Options{QueueURL: "q"}).PublishAll(ctx, words(series("a", 0, 7)))
		expectIs(t, err, context.DeadlineExceeded)

		attempts := c.all()[7:]
		for i, limit := range []int64{100, 200, 400, 800, 1600, 3200, 5000, 5000} {
			pause := attempts[i+1].at.Sub(attempts[i].at) - roundTrip
			if got := pause.Milliseconds(); got < limit/2 || got > limit {
				t.Errorf("pause %d is %s, want %d to %d ms", i+1, pause, limit/2, limit)
			}
		}
	})
}

func TestLastAttemptMayOutlastTheRetries(t *testing.T) {
	for _, result := range []error{nil, errThrottled} {
		bubble(t, func(t *testing.T, c *scripted) {
			const lastTakes = 20 * time.Second
			begin := time.Now()
			c.script = func(a attempt) reply {
				if a.at.Sub(begin) < 4*time.Minute-10*time.Second {
					return reply{err: errThrottled}
				}
				return reply{takes: lastTakes, err: result}
			}
			_, err := c.open(publisher.Options{QueueURL: "q"}).Publish(t.Context(), message("a0"))

			expectIs(t, err, result)
			attempts := c.all()
			expectEqual(t, "the wait for the last attempt", time.Since(attempts[len(attempts)-1].at), lastTakes)
		})
	}
}

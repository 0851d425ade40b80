package backlog

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
)

const (
	testWindow   = 10 * time.Second
	testPatience = 5 * time.Second
	// testHealthy is the first healthy message and those of two windows.
	testHealthy = 41
)

func runStall(t *testing.T, f *fake, shape Shape, takeover func()) StallResult {
	t.Helper()
	s, err := FillStall(t.Context(), StallOptions{
		Shape: shape, Endpoint: f.start(t), BodyBytes: 20,
		DueAfter: 15 * time.Second, PassLimit: 20 * time.Second, Window: testWindow, Patience: testPatience,
		Takeover: func(context.Context) error {
			f.mu.Lock()
			defer f.mu.Unlock()
			takeover()
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	result, err := s.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestHealthyMessagesPassEveryShape(t *testing.T) {
	for name, c := range map[string]struct {
		shape                  Shape
		minDeleted, maxDeleted int64 // of each queue
	}{
		"noisy":   {Shape{Messages: 30, Group: "noisy", Work: time.Second}, 30, 30},
		"blocked": {Shape{Messages: 10, Group: "blocked", Blocked: true}, 0, 0},
		"put off": {Shape{Messages: 200, PutOff: true}, 1, 20},
		"delayed": {Shape{Messages: 200, Delayed: true}, 1, 20},
		"queues":  {Shape{Messages: 600, Queues: 3, Work: time.Second}, 100, 120},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := runStall(t, &fake{}, c.shape, func() {})
				if !got.Passed || got.WorstWait > time.Second || got.TakeoverWait > time.Second || got.Errors != 0 {
					t.Errorf("got %+v, want waits of at most one receive", got)
				}
				if got.Ledger.Sent != testHealthy || got.Ledger.Missing != 0 || got.Ledger.Broken() != 0 {
					t.Errorf("the ledger has %+v", got.Ledger)
				}
				if slices.Min(got.Deleted) < c.minDeleted || slices.Max(got.Deleted) > c.maxDeleted {
					t.Errorf("deleted %v, want %d to %d", got.Deleted, c.minDeleted, c.maxDeleted)
				}
			})
		})
	}
}

func TestStallEndsAtItsTimeLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loseHealthy := func(body string) string {
			if strings.HasPrefix(body, healthyPrefix) {
				return ""
			}
			return body
		}
		got := runStall(t, &fake{store: loseHealthy}, Shape{Messages: 10}, func() {})
		const wait = testWindow - healthyInterval + testPatience
		if got.Passed || got.FirstWait != 20*time.Second || got.WorstWait != wait || got.TakeoverWait != wait {
			t.Errorf("got %+v, want waits of %s", got, wait)
		}
		// The backlog was deleted, so the span has only the healthy messages of the first window and the one before.
		if got.Ledger.Missing != testHealthy || got.LiveSpan != 21 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestTakeoverThatForgetsLeasesIsAViolation(t *testing.T) {
	for name, shape := range map[string]Shape{
		"blocked": {Messages: 10, Group: "blocked", Blocked: true},
		"put off": {Messages: 10, PutOff: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fake{}
				var early int64
				got := runStall(t, f, shape, func() {
					for _, m := range f.messages {
						if !strings.HasPrefix(m.body, healthyPrefix) {
							m.visibleAt = time.Time{}
							early++
						}
					}
				})
				want := ledger.Result{Sent: testHealthy, Received: testHealthy + 10, Duplicates: early}
				want.Deleted = got.Ledger.Deleted
				want.Again = 10 - early
				if early == 0 || got.Ledger != want {
					t.Errorf("got %+v, want %+v", got.Ledger, want)
				}
			})
		})
	}
}

func TestWorstWait(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	w := newWaits()
	check := func(step string, want time.Duration, wantComplete bool) {
		t.Helper()
		if got, complete := w.worst(at(20)); got != want || complete != wantComplete {
			t.Errorf("%s: got %s and %t, want %s and %t", step, got, complete, want, wantComplete)
		}
	}
	w.receive(0, at(1))
	w.acknowledge(0, at(2))
	check("the receipt comes first", 0, true)
	w.acknowledge(1, at(3))
	check("a message is outstanding", 17*time.Second, false)
	w.receive(1, at(7))
	w.receive(1, at(9))
	check("only the first receipt counts", 4*time.Second, true)
	w.acknowledge(2, at(10))
	w.reset()
	check("a reset leaves out earlier messages", 0, true)
}

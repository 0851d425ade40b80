package consumer_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// delayedBacklog writes count messages with a delay of 15 minutes, and one without a delay.
func (s *stack) delayedBacklog(count int) {
	s.t.Helper()
	for from := 0; from < count; from += 1000 {
		var list []message
		for i := from; i < min(from+1000, count); i++ {
			list = append(list, message{body: fmt.Sprint("d", i), delay: 900})
		}
		s.write(0, list...)
	}
	s.write(0, plain("ready")...)
}

// A visible message is received immediately, however many delayed messages precede it, and the counts
// are correct, also after a restart.
func TestReadyBehindDelayed(t *testing.T) {
	testsize.Large(t)
	const count = 130_000
	for name, goOn := range goOnWith {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				began := time.Now()
				s.delayedBacklog(count)
				s.wantCounts(s.standard(), 1, 0, count)
				s.want(s.standard(), "ready")
				testcheck.Elapse(10 * time.Second)
				goOn(s)
				q := s.standard()
				s.wantCounts(q, 0, 1, count)
				testcheck.Elapse(30 * time.Second)
				s.delete(q, mapValues(s.want(q, "ready"))...)
				testcheck.Elapse(15*time.Minute - time.Since(began) + time.Second)
				if got := s.receive(q, 0); len(got) != 10 {
					t.Errorf("received %d messages when their delay was over", len(got))
				}
				s.wantCounts(q, count-10, 10, 0)
			})
		})
	}
}

// Exceeding the process's limit of delayed messages is reported.
func TestTooManyDelayed(t *testing.T) {
	testsize.Slow(t)
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.delayedBacklog(125_000)
		q := s.standard()
		s.wantNone(q, 0)
		var crowded *consumer.SetAsideLimitError
		if err := s.c.Ready(); !errors.As(err, &crowded) || crowded.Limit != 1000 {
			t.Errorf("ready: %v", err)
		}
		testcheck.Must(s.t, q.PurgeTo(t.Context(), nil))
		if err := s.c.Ready(); err != nil {
			t.Errorf("ready after a purge: %v", err)
		}
	}, func(o *consumer.Options) { o.MaxDelayed = 1000 })
}

// On a standard queue, a loaded message without a delay of its own keeps the delay that the
// queue had, although the queue is reopened with another one.
func TestChangedDelayIsNotAppliedOnReopen(t *testing.T) {
	for _, crash := range []bool{false, true} {
		for before, want := range map[time.Duration]consumer.Counts{0: {Visible: 1}, 10 * time.Minute: {Delayed: 1}} {
			bubble(t, 1, func(_ *testing.T, s *stack) {
				of := spec(false)
				of.Settings.Delay = before
				s.write(0, plain("m")...)
				s.wantCounts(s.c.Queue(of), want.Visible, 0, want.Delayed)
				of.Settings.Delay = 10*time.Minute - before
				if crash {
					s.c.Configure(of)
					testcheck.Elapse(time.Second)
					s.crash()
				} else {
					s.restart()
				}
				s.wantCounts(s.c.Queue(of), want.Visible, 0, want.Delayed)
			})
		}
	}
}

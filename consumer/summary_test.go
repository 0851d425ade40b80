package consumer_test

import (
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// watcher reads the counts of a queue as monitoring does.
type watcher func(*stack, consumer.Spec) consumer.Counts

func watchers() map[string]watcher {
	return map[string]watcher{
		"counts": func(s *stack, of consumer.Spec) consumer.Counts {
			counts, err := s.c.CountsAt(s.t.Context(), of, nil)
			testcheck.Must(s.t, err)
			return counts
		},
		"overview": func(s *stack, of consumer.Spec) consumer.Counts {
			o := s.c.Overview(s.t.Context(), of)
			if !o.Complete {
				s.t.Errorf("the overview is incomplete: %+v", o)
			}
			return o.Counts
		},
	}
}

// The counts of a closed queue follow delays, expiry and new messages, and watching them
// does not keep the queue open.
func TestCountsOfAClosedQueue(t *testing.T) {
	for name, watch := range watchers() {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				of, began := retaining(false, 10*time.Minute), time.Now()
				at := func(minute time.Duration, want consumer.Counts) {
					t.Helper()
					for time.Since(began) < minute*time.Minute {
						testcheck.Elapse(10 * time.Second)
						watch(s, of)
					}
					if got := watch(s, of); got != want || s.c.Open(of) {
						t.Errorf("minute %d: counts %+v, want %+v; open: %v", minute, got, want, s.c.Open(of))
					}
				}
				s.write(0, message{body: "plain"}, message{body: "delayed", delay: 240})
				s.c.Queue(of)
				at(2, consumer.Counts{Visible: 1, Delayed: 1})
				at(6, consumer.Counts{Visible: 2})
				s.write(0, message{body: "later", delay: 420})
				s.deadLetter("expired", time.Hour)
				at(7, consumer.Counts{Visible: 2, Delayed: 1})
				at(12, consumer.Counts{Delayed: 1})
				at(15, consumer.Counts{Visible: 1})
				at(18, consumer.Counts{})
				s.write(0, plain("last")...)
				at(20, consumer.Counts{Visible: 1})
				of.Settings.Retention = time.Minute
				at(22, consumer.Counts{})
			}, idleAfter(time.Minute))
		})
	}
}

// Messages count as in flight until the target of their move has them, also after a restart.
func TestMovingMessagesAreCounted(t *testing.T) {
	for name, watch := range watchers() {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.moving(t)
				of := oneReceive()
				want := func(counts consumer.Counts) {
					t.Helper()
					testcheck.Elapse(time.Second)
					if got := watch(s, of); got != counts {
						t.Errorf("counts %+v, want %+v", got, counts)
					}
				}
				s.write(0, plain("a", "b", "c")...)
				s.receiveFor(s.c.Queue(of), time.Second, 0)
				remove := s.control.Intercept(slowWriters(dead))
				s.wantNone(s.c.Queue(of), 0)
				want(consumer.Counts{InFlight: 3})
				s.restart()
				testcheck.Must(s.t, s.c.Queue(of).PurgeTo(t.Context(), nil)) // a purge does not cancel moves
				want(consumer.Counts{InFlight: 3})
				remove()
				testcheck.Elapse(time.Minute)
				want(consumer.Counts{})
				if got := s.stored(t, dead); len(got) != 3 {
					t.Errorf("the dead-letter queue holds %q", got)
				}
			})
		})
	}
}

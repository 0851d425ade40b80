package consumer_test

import (
	"slices"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
)

// removal is a way to remove the first two messages of a partition.
type removal func(s *stack, q *consumer.Queue)

func removals() map[string]removal {
	return map[string]removal{
		"a purge": func(s *stack, q *consumer.Queue) {
			testcheck.Must(s.t, q.PurgeTo(s.t.Context(), nil))
		},
		"a delete": func(s *stack, q *consumer.Queue) {
			_, err := q.Edit(s.t.Context(), lease.Discard, 0, []lease.Pick{{Offset: 0}, {Offset: 1}})
			testcheck.Must(s.t, err)
		},
		"expiry": func(*stack, *consumer.Queue) { testcheck.Elapse(20 * time.Minute) },
	}
}

// The target ends up with the message once or not at all, and the group's later dead letters follow in order.
func TestRemovalEndsAStalledMove(t *testing.T) {
	for _, fault := range []struct {
		name  string
		begin func(s *stack) (mend func())
		want  []string
	}{
		{"sessions fail", func(s *stack) func() { return s.failCalls("StreamWrite", dead) }, []string{"later"}},
		{"writes are held", func(s *stack) func() { return s.control.ThrottleWrites(dead, time.Minute) }, []string{"later"}},
		{"responses are lost", func(s *stack) func() { return s.control.HoldAcks(dead) }, []string{"poison", "later"}},
	} {
		for name, remove := range removals() {
			t.Run(fault.name+", "+name, func(t *testing.T) {
				bubble(t, 1, func(t *testing.T, s *stack) {
					of := fifoWithOneReceive()
					of.Generations = s.generations.view()
					of.Settings.Retention = 20 * time.Minute
					s.moving(t)
					s.write(0, message{body: "poison", group: "g"}, message{body: "behind", group: "g"})
					mend := fault.begin(s)
					q := s.c.Queue(of)
					s.fail(q, "poison")
					s.fail(q)
					testcheck.Elapse(2 * time.Minute)

					remove(s, q)
					testcheck.Elapse(time.Minute)
					s.wantCounts(q, 0, 0, 0)
					if n := s.committed(topic, shared, 0); n != 2 {
						t.Errorf("committed %d of 2", n)
					}

					mend()
					s.write(0, message{body: "later", group: "g"})
					s.hide(q, s.want(q, "later")["later"], 0)
					s.wantNone(q, 10*time.Second)
					s.restart()
					s.wantNone(s.c.Queue(of), 10*time.Second)
					if got := s.stored(t, dead); !slices.Equal(got, fault.want) {
						t.Errorf("the dead letters are %q, want %q", got, fault.want)
					}
				})
			})
		}
	}
}

// A dead letter has left its queue as far as clients can tell, so a short outage must not let a purge remove it.
func TestPurgeSparesADelayedDeadLetter(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		q := s.c.Queue(oneReceive())

		// The earlier stall must leave no trace.
		for _, outage := range []time.Duration{2 * time.Minute, 30 * time.Second} {
			s.write(0, message{body: outage.String()})
			mend := s.failCalls("StreamWrite", dead)
			s.fail(q, outage.String())
			s.fail(q)
			testcheck.Elapse(outage)
			testcheck.Must(t, q.PurgeTo(t.Context(), nil))
			testcheck.Elapse(15 * time.Second)
			mend()
			testcheck.Elapse(time.Minute)
		}
		if got := s.stored(t, dead); !slices.Equal(got, []string{"30s"}) {
			t.Errorf("the dead letters are %q, want that of the short outage", got)
		}
	})
}

func TestGroupBehindItsDeadLettersIsListed(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		of := fifoWithOneReceive()
		s.moving(t)
		s.write(0, message{body: "1", group: "g"}, message{body: "2", group: "g"}, message{body: "3", group: "g"})
		s.failCalls("StreamWrite", dead)
		q := s.c.Queue(of)
		s.fail(q, "1", "2")
		s.fail(q)
		s.write(0, message{body: "free", group: "h"})
		s.wantCounts(q, 2, 2, 0)
		testcheck.Elapse(time.Second)
		s.openAndClosed(of, func() { s.wantPeek(of, consumer.PeekRequest{Blocking: true}, "1 moving x1 +2") })
	})
}

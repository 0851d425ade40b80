package consumer_test

import (
	"slices"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// deadLetterQueue is the queue on the topic of stack.moving.
func deadLetterQueue() consumer.Spec {
	of := spec(false)
	of.Topic = dead
	return of
}

// A short poll finds a dead letter right after the receive that began its move, also if that
// receive returned another message.
func TestShortPollFindsANewDeadLetter(t *testing.T) {
	for _, others := range [][]string{nil, {"other"}} {
		bubble(t, 1, func(t *testing.T, s *stack) {
			s.moving(t)
			source, target := s.c.Queue(oneReceive()), s.c.Queue(deadLetterQueue())
			s.wantNone(target, 0)
			s.write(0, plain("poison")...)
			s.receiveFor(source, time.Second, 0)
			if others != nil {
				s.write(0, plain(others...)...)
			}
			testcheck.Elapse(time.Second)
			defer s.control.Intercept(slowReads)()
			if got := bodies(s.receive(source, 0)); !slices.Equal(got, others) {
				t.Fatalf("received %q from the source, want %q", got, others)
			}
			if got := bodies(s.receive(target, 0)); !slices.Equal(got, []string{"poison"}) {
				t.Errorf("received %q from the dead-letter queue, want the dead letter", got)
			}
			s.wantCounts(source, 0, int64(len(others)), 0)
		})
	}
}

// A target that does not respond delays short polls only just after the move began.
func TestShortPollDoesNotWaitForASlowTarget(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		source, target := s.c.Queue(oneReceive()), s.c.Queue(deadLetterQueue())
		s.write(0, plain("poison")...)
		s.receiveFor(source, time.Second, 0)
		defer s.control.Intercept(slowWriters(dead))()
		began := time.Now()
		for range 5 {
			s.wantNone(source, 0)
			s.wantNone(target, 0)
		}
		if took := time.Since(began); took > 200*time.Millisecond {
			t.Errorf("ten short polls took %v", took)
		}
	})
}

// The first attempt to open a session gets 5 s. The second outlasts the move's timeout, and continues for its retry.
func TestClosedQueueLeavesNoSessionToItsTarget(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		source := s.c.Queue(oneReceive())
		s.write(0, plain("poison")...)
		s.receiveFor(source, time.Second, 0)
		s.control.Intercept(delayWriters(dead, 7*time.Second))
		began := time.Now()
		s.wantNone(source, 0)

		testcheck.Elapse(10*time.Second + time.Millisecond - time.Since(began))
		s.c.Forget(oneReceive().Topic, shared, oneReceive().Incarnation)
		testcheck.Elapse(5 * time.Second)

		if n := s.control.KillSessions(dead); n != 0 {
			t.Errorf("%d sessions are still open", n)
		}
	})
}

package consumer_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// One outage interrupts the dead letters of all partitions, and a new owner must finish each of them.
func TestInterruptedDeadLettersOfAllPartitionsArriveOnce(t *testing.T) {
	for _, method := range []string{"Describe", "StreamWrite"} {
		t.Run(method, func(t *testing.T) {
			bubble(t, 3, func(t *testing.T, s *stack) {
				s.moving(t)
				q := s.c.Queue(oneReceive())
				want := s.writeToThreePartitions()
				s.releaseAll(q, s.receiveMany(q, len(want)))

				mend := s.failCalls(method, dead)
				s.wantNone(q, time.Second) // The moves begin.
				s.wantCounts(q, 0, int64(len(want)), 0)
				s.restart()
				mend()

				q = s.c.Queue(oneReceive())
				s.wantNone(q, time.Minute)
				s.wantCounts(q, 0, 0, 0)
				if got := slices.Sorted(slices.Values(s.stored(t, dead))); !slices.Equal(got, want) {
					t.Errorf("the dead letters are %q, want %q", got, want)
				}
			})
		})
	}
}

func TestJournalOutageFailsEveryEntryAndLosesNothing(t *testing.T) {
	bubble(t, 3, func(t *testing.T, s *stack) {
		q := s.standard()
		want := s.writeToThreePartitions()
		var handles []string
		for _, m := range s.want(q, want...) {
			handles = append(handles, m.Handle)
		}

		mend := s.failCalls("StreamWrite", journalPath())
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		wantEntryErrors(t, q.Delete(ctx, handles), slices.Repeat([]error{consumer.ErrUnavailable}, len(handles))...)
		s.restart()
		mend()

		testcheck.Elapse(time.Minute) // The visibility timeouts end.
		s.want(s.standard(), want...)
	})
}

// writeToThreePartitions gives each partition a different number of messages, and returns the sorted bodies.
func (s *stack) writeToThreePartitions() []string {
	s.t.Helper()
	byPartition := [][]string{{"a0", "a1"}, {"b0"}, {"c0", "c1", "c2"}}
	for id, list := range byPartition {
		s.write(int64(id), plain(list...)...)
	}
	return slices.Concat(byPartition...)
}

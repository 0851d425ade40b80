package consumer_test

import (
	"errors"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testcheck"
)

func TestPurgeKeepsToItsOffsets(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		q := s.standard()
		s.write(0, plain("before", "after")...)
		ends := []consumer.Offsets{{Partition: 0, End: 1}, {Partition: 1}}

		if err := q.PurgeTo(t.Context(), ends[:1]); !errors.Is(err, consumer.ErrNoPartition) {
			t.Errorf("a purge with an outdated description returned %v", err)
		}
		s.wantCounts(q, 2, 0, 0)

		testcheck.Must(t, q.PurgeTo(t.Context(), ends))
		s.want(q, "after")
	})
}

func TestPartitionThatIsNotServedIsNotEmpty(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		s.write(0, plain("a", "b")...)
		s.wantCounts(s.standard(), 2, 0, 0)
		s.restart()
		s.forge([]byte("garbage"))
		q := s.standard()

		if err := q.Purge(t.Context()); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("the purge returned %v", err)
		}
		s.wantCounts(q, 2, 0, 0)
		if left, err := q.CountBelow(t.Context(), []consumer.Offsets{{End: 1}}, false); err != nil || left.Visible != 1 {
			t.Errorf("a move task has %+v left, %v; want one message", left, err)
		}
	})
}

// Without the generation, an owner would take the ID of a purged message for a current one.
func TestFIFOQueueOpensOnlyWithItsPurgeGeneration(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.write(0, grouped("g", "m")...)
		view := s.generations.view()
		view.setCut(true)
		of := spec(true)
		of.Generations = view
		q := s.c.Queue(of)

		if got, err := q.Receive(t.Context(), tenForAMinute); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("received %v, %v", bodies(got), err)
		}
		view.setCut(false)
		after(t, 10*time.Second)
		s.want(q, "m")
	})
}

package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition"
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

		if err := q.PurgeTo(t.Context(), nil); !errors.Is(err, consumer.ErrUnavailable) {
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
		testcheck.Elapse(10 * time.Second)
		s.want(q, "m")
	})
}

// The other partition stays served, so only the proof shows that a journal may have a new owner.
func TestOneFailedProofStopsPurgesAndDuplicates(t *testing.T) {
	for name, call := range map[string]func(context.Context, *consumer.Queue) error{
		"purge": func(ctx context.Context, q *consumer.Queue) error { return q.PurgeTo(ctx, nil) },
		"duplicate": func(ctx context.Context, q *consumer.Queue) error {
			return sendWith(ctx, q, failWrite, hidden("copy", "g"))[0].Err
		},
	} {
		bubble(t, 2, func(t *testing.T, s *stack) {
			q := s.fifo()
			s.sendTo(q, 0, hidden("a", "g"))
			s.write(1, grouped("h", "b")...)
			testcheck.Elapse(2 * time.Second)

			mend := s.dropAppends()
			err := call(t.Context(), q)
			mend()
			if !errors.Is(err, consumer.ErrUnavailable) {
				t.Errorf("the %s returned %v", name, err)
			}

			testcheck.Elapse(5 * time.Second)
			s.want(q, "a", "b")
		})
	}
}

func TestPurgeThatCannotRaiseTheGenerationRemovesNothing(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		view := s.generations.view()
		of := spec(true)
		of.Generations = view
		q := s.c.Queue(of)
		s.write(0, grouped("g", "m")...)
		s.wantCounts(q, 1, 0, 0)

		view.setCut(true)
		if err := q.PurgeTo(t.Context(), nil); !errors.Is(err, consumer.ErrUnavailable) {
			t.Errorf("the purge returned %v", err)
		}
		s.wantCounts(q, 1, 0, 0)
	})
}

func TestSendsOfAnEarlierGenerationAreAlwaysKept(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		late := []partition.Message{{Record: s.record(hidden("a", "g"))}, {Record: s.record(hidden("b", "g"))}}
		q := s.fifo()
		testcheck.Must(t, q.PurgeTo(t.Context(), nil))

		s.store(0, codec.Raw, late)
		s.want(q, "a", "b")
	})
}

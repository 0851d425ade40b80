package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
)

// A partition that the ends lack has only later arrivals, unless the ends claim to be whole.
func TestCountBelow(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		s.write(0, message{body: "a"}, message{body: "b"}, message{body: "later"})
		s.write(1, message{body: "elsewhere"})
		q := s.c.Queue(spec(false))
		ends := []consumer.Offsets{{Partition: 0, End: 2}}

		if counts, err := q.CountBelow(t.Context(), ends, false); err != nil || counts != (consumer.Counts{Visible: 2}) {
			t.Errorf("the counts are %+v, %v", counts, err)
		}
		if _, err := q.CountBelow(t.Context(), ends, true); !errors.Is(err, consumer.ErrNoPartition) {
			t.Errorf("an outdated description gives %v", err)
		}
	})
}

func TestMoveBelowLeavesLaterArrivalsInEveryPartition(t *testing.T) {
	bubble(t, 2, func(t *testing.T, s *stack) {
		s.options.Resolve = func(uint64, string) (consumer.Destination, bool) {
			return consumer.Destination{Topic: dead, Consumer: shared}, true
		}
		s.moving(t)
		s.write(0, plain("a", "later")...)
		s.write(1, plain("elsewhere")...)
		q := s.standard()
		s.wantCounts(q, 3, 0, 0)

		if moved, err := q.MoveBelow(t.Context(), consumer.TargetOf("x"), 10, []consumer.Offsets{{End: 1}}); moved != 1 || err != nil {
			t.Errorf("moved %d messages, %v; want 1", moved, err)
		}

		defer s.failCalls("StreamWrite", journalPath())()
		if moved, err := q.MoveBelow(t.Context(), consumer.TargetOf("x"), 10, []consumer.Offsets{{End: 2}}); moved != 0 || err == nil {
			t.Errorf("moved %d messages without a journal, %v", moved, err)
		}
	})
}

func TestCountFailsIfItsQueueClosesMeanwhile(t *testing.T) {
	for name, count := range map[string]func(context.Context, *consumer.Queue) (consumer.Counts, error){
		"all": func(ctx context.Context, q *consumer.Queue) (consumer.Counts, error) { return q.Counts(ctx) },
		"below": func(ctx context.Context, q *consumer.Queue) (consumer.Counts, error) {
			return q.CountBelow(ctx, []consumer.Offsets{{End: 1}}, false)
		},
	} {
		inFailover(t, testserver.NoProfile, "queue", func(t *testing.T, f *succession) {
			f.write(0, grouped("g", "m")...)
			q := f.takeOver().q
			testcheck.Elapse(2 * time.Second)

			f.control.Delay("DescribeConsumer", 1, time.Second)
			time.AfterFunc(time.Second/2, func() { f.routing.move("nobody") })
			if got, err := count(t.Context(), q); !errors.Is(err, consumer.ErrUnavailable) {
				t.Errorf("%s: counted %+v, %v", name, got, err)
			}
		})
	}
}

func TestCountBelowReportsADeletedQueue(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.dropTopic(topic)
		if got, err := s.standard().CountBelow(t.Context(), []consumer.Offsets{{End: 1}}, false); !errors.Is(err, consumer.ErrQueueGone) {
			t.Errorf("counted %+v, %v", got, err)
		}
	})
}

func TestCountIncludesUnloadedWritesThatItsOffsetsLack(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.wantNone(s.standard(), time.Second)
		defer s.failCalls("StreamRead", topic)()
		s.write(0, plain("m")...)

		if got, err := s.c.CountsAt(t.Context(), spec(false), []consumer.Offsets{{}}); err != nil || got.Visible != 1 {
			t.Errorf("counted %+v, %v; want one message", got, err)
		}
	})
}

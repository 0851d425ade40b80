package consumer_test

import (
	"errors"
	"testing"

	"sqsgate/consumer"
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

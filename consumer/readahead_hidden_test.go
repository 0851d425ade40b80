package consumer_test

import (
	"errors"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
)

func (s *stack) wantUnavailable(q *consumer.Queue) {
	s.t.Helper()
	got, err := q.Receive(s.t.Context(), consumer.ReceiveRequest{Max: 10, Wait: 5 * time.Second, Visibility: time.Minute})
	if !errors.Is(err, consumer.ErrUnavailable) {
		s.t.Errorf("received %v and %v, want ErrUnavailable", bodies(got), err)
	}
}

func TestHiddenMessagesAreNotCommitted(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		s.write(0, grouped("g", "old", "new")...)
		show := testserver.HideBelow(s.control, topic, 1)
		s.wantUnavailable(s.standard())
		testcheck.Elapse(time.Minute)

		show()
		testcheck.Elapse(30 * time.Second)
		s.want(s.standard(), "old", "new")
	})
}

func TestHiddenEndOfASplitPartitionIsNotSkipped(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		s.write(0, grouped("g", "old")...)
		testcheck.Must(t, s.control.Split(topic, 0))
		show := testserver.HideBelow(s.control, topic, 1)
		s.wantNone(s.standard(), 20*time.Second)

		show()
		testcheck.Elapse(30 * time.Second)
		s.want(s.standard(), "old")
	})
}

func TestHiddenJournalIsNotRecovered(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		s.write(0, grouped("g", "leased")...)
		s.receiveFor(s.standard(), time.Second, time.Hour)
		s.write(0, grouped("g", "visible")...)
		s.crash()

		show := testserver.HideBelow(s.control, journalPath(), 2)
		s.wantUnavailable(s.standard())

		show()
		testcheck.Elapse(30 * time.Second)
		s.want(s.standard(), "visible")
	})
}

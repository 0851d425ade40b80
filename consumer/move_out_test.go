package consumer_test

import (
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func TestEmptyPartitionsShareTheRoundTripOfAMoveTask(t *testing.T) {
	const latency = 150 * time.Millisecond
	inEachMode(t, func(t *testing.T, m mode) {
		s := openWith(t, topicd.Options{Latency: latency}, m.apply)
		defer s.close()
		s.createTopic(topic, 24)
		q := s.standard()
		s.wantNone(q, 5*time.Second)

		began := time.Now()
		testcheck.Must(t, q.ReleaseRejected(t.Context()))
		if took := time.Since(began); took < latency || took >= 2*latency {
			t.Errorf("the release took %v, want one round trip", took)
		}

		ends := make([]consumer.Offsets, 24)
		for i := range ends {
			ends[i] = consumer.Offsets{Partition: int64(i), End: 1}
		}
		began = time.Now()
		_, err := q.MoveBelow(t.Context(), consumer.TargetSources, 10, ends)
		testcheck.Must(t, err)
		if took := time.Since(began); took < latency || took >= 2*latency {
			t.Errorf("the move took %v, want one round trip", took)
		}
	})
}

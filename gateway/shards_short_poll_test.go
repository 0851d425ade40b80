package gateway_test

import (
	"testing"
	"time"
)

// The waits of shards that are behind must not add up to the request's timeout.
func TestShortPollOfShardsThatAreBehindIsEmpty(t *testing.T) {
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		const shards = 3
		q := s.create("q", sharded("q", shards))
		s.messages(q, object{"WaitTimeSeconds": 1})
		s.control.Silence("StreamRead", "/local/q")
		for shard := range shards {
			s.sendTo(q, shard, shards, "unread")
		}

		began := time.Now()
		s.messages(q, object{"WaitTimeSeconds": 0})
		if took := time.Since(began); took > shards*200*time.Millisecond {
			t.Errorf("the short poll took %v, want 200 ms for each shard", took)
		}
	})
}

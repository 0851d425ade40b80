package consumer_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition"
)

// The append that records a rejection also ends the group's later moves in the batch, so the next owner does not resume them.
func TestGroupStaysBehindARejectionAfterACrash(t *testing.T) {
	toDead := func(uint64, string) (consumer.Destination, bool) {
		return consumer.Destination{Topic: dead, Consumer: shared}, true
	}

	bubble(t, 1, func(t *testing.T, s *stack) {
		s.options.Resolve = toDead
		s.moving(t)
		s.onlyRaw()
		s.write(0, message{body: "rejected", group: "a", codec: codec.Gzip})
		s.write(0, message{body: "follower", group: "a"}, message{body: "other", group: "b"})
		q := s.c.Queue(spec(true))
		s.wantCounts(q, 3, 0, 0)

		// The moves are journaled, and wait for their target.
		mend := s.failCalls("StreamWrite", dead)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		target := consumer.TargetOf("x")
		picks := []lease.Pick{{Offset: 0, Target: target}, {Offset: 1, Target: target}, {Offset: 2, Target: target}}
		if moved, err := q.Edit(ctx, lease.Redrive, 0, picks); err == nil {
			t.Fatalf("moved %d messages to an unavailable target", moved)
		}

		// The rejection is the last append before the crash.
		s.control.HoldAcks(journalPath())
		mend()
		testcheck.Elapse(4 * time.Second)
		s.crash()

		pool, err := partition.New(partition.Options{Topics: s.conn.Topics()})
		testcheck.Must(t, err)
		t.Cleanup(func() { testcheck.Must(t, pool.Close(context.Background())) })
		s.options.Writers = pool
		s.options.Resolve = toDead
		s.restart()

		q = s.c.Queue(spec(true))
		s.wantNone(q, 5*time.Second)
		if got := s.stored(t, dead); !slices.Equal(got, []string{"other"}) {
			t.Errorf("moved %q, want only the other group", got)
		}
		s.wantCounts(q, 1, 1, 0)
	})
}

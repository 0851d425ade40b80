package gateway_test

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testcheck"
)

func TestRejectionPassesTheTurnOfAMove(t *testing.T) {
	t.Parallel()
	for shards := 1; shards <= 2; shards++ {
		synctest.Test(t, func(t *testing.T) {
			s := newTaskFleet(t, "a", "b").all[0]
			jobs, dead := s.createWithDeadLetters(".fifo", shards, "YdbMinActivePartitions", "2")
			s.sendTo(dead, 0, 2, "without a source")
			s.sendTo(jobs, 1, 2, "first")
			s.sendTo(jobs, 1, 2, "second")
			s.failAll(jobs)
			ends, _, err := s.server.EndOffsets(t.Context(), dead)
			testcheck.Must(t, err)

			for round, want := range []int{0, 1, 1} {
				if moved, err := s.server.MoveBelow(t.Context(), dead, "", ends, 1); moved != want {
					t.Errorf("%d shards: round %d moved %d messages, want %d: %v", shards, round, moved, want, err)
				}
				testcheck.Sleep(31 * time.Second) // The rejected message is visible again.
			}
		})
	}
}

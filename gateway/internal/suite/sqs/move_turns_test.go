package sqs_test

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestRejectionPassesTheTurnOfAMove(t *testing.T) {
	t.Parallel()
	for shards := 1; shards <= 2; shards++ {
		synctest.Test(t, func(t *testing.T) {
			s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a", "b").All[0]
			jobs, dead := s.CreateWithDeadLetters(".fifo", shards, "YdbMinActivePartitions", "2")
			s.SendToShard(dead, 0, 2, "without a source")
			s.SendToShard(jobs, 1, 2, "first")
			s.SendToShard(jobs, 1, 2, "second")
			s.FailAll(jobs)
			ends := s.EndOffsets(dead)

			for round, want := range []int{0, 1, 1} {
				if moved, err := s.Server.Mover().MoveBelow(t.Context(), dead, "", ends, 1); moved != want {
					t.Errorf("%d shards: round %d moved %d messages, want %d: %v", shards, round, moved, want, err)
				}
				testcheck.Sleep(31 * time.Second) // The rejected message is visible again.
			}
		})
	}
}

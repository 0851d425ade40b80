package consumer

import (
	"slices"
	"testing"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
)

func TestLongestBacklogRunsAreKeptInOrder(t *testing.T) {
	testcheck.AroundBatchSize(t, maxBacklogRuns, func(t *testing.T, count int) {
		runs := make([][]lease.BacklogID, count) // Each is longer than the one before.
		for i := range runs {
			for j := range i + 1 {
				runs[i] = append(runs[i], lease.BacklogID{Offset: int64(i*count + j)})
			}
		}

		want := runs[max(0, count-maxBacklogRuns):]
		if got := backlogRuns(slices.Concat(runs...)); !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("got %d runs, want the last %d unchanged", len(got), len(want))
		}
	})
}

package broker

import (
	"slices"
	"testing"

	"sqsgate/gateway/broker/forward"
)

func TestRetriedDrainOmitsPartitionsThatHaveFinished(t *testing.T) {
	t.Parallel()
	first := cutoff{last: []forward.Written{{Partition: 0, Offset: 9}, {Partition: 1, Offset: 0}}}
	later := cutoff{last: []forward.Written{{Partition: 1, Offset: 5}, {Partition: 2, Offset: 7}}}

	if got, want := first.unfinishedAt(later).last, first.last[1:]; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

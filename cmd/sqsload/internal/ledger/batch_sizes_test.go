package ledger

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
)

// Each producer loses its last message, and its first one returns after the delete.
func TestFaultsOfSeveralProducersAtTheEndOfAChunk(t *testing.T) {
	testcheck.AroundBatchSize(t, chunkSize, func(t *testing.T, count int) {
		const producers = 3
		s := newStory(producers, 0)
		var returning []ID
		for producer := range producers {
			for seq := range count {
				id := ID{Producer: producer, Seq: seq, Group: -1}
				s.send(id)
				if seq < count-1 {
					s.receive(1, 2, id)
					s.remove(3, 4, id)
				}
			}
			returning = append(returning, ID{Producer: producer, Group: -1})
		}
		s.receive(100, 101, returning...)

		sent := int64(producers * count)
		want := Result{Sent: sent, Received: sent - producers, Deleted: sent - producers, Lost: producers, CameBack: producers}
		if diff := cmp.Diff(want, s.Result(true)); diff != "" {
			t.Error(diff)
		}
		if got := s.Missing(); got != producers {
			t.Errorf("%d messages are missing, want %d", got, producers)
		}
	})
}

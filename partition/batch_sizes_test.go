package partition

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
)

// Each request of the call loses its stream once.
func TestCallsAtTheBatchSizesAreStoredOnceInOrder(t *testing.T) {
	for name, loss := range streamLosses {
		t.Run(name, func(t *testing.T) {
			for _, size := range []int{usualBatch, largeRequestMessages, maxRequestMessages} {
				testcheck.AroundBatchSize(t, size, func(t *testing.T, count int) {
					withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
						var batch []Message
						for i := range count {
							batch = append(batch, message("g", fmt.Sprintf("%05d", i)))
						}

						s.failOnce(loss)
						s.writeAll(t, p, standard, batch)
						s.wantSorted(t, 1, count)
					})
				})
			}
		})
	}
}

func TestLanesWriteToEachOfManyPartitions(t *testing.T) {
	testcheck.AroundBatchSize(t, maxConcurrentLanes, func(t *testing.T, count int) {
		synctest.Test(t, func(t *testing.T) {
			s := evenPartitions(count)
			p := newPool(t, s, Options{})
			defer closePool(t, p)
			l := p.Lanes(standard.Path, "p")
			defer l.Close()

			var batch []Numbered
			for id := range count {
				batch = append(batch, inGroup(messagesTo(count, id)[0].Group, id+1)...)
			}
			testcheck.Must(t, l.Write(t.Context(), batch))

			for id := range int64(count) {
				if got := s.bodies(id); !slices.Equal(got, []string{fmt.Sprint(id + 1)}) {
					t.Errorf("partition %d has %q, want only message %d", id, got, id+1)
				}
			}
		})
	})
}

package consumer_test

import (
	"errors"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

// countingBodies returns the bodies "0", "1" and so on.
func countingBodies(count int) (list []string) {
	for i := range count {
		list = append(list, strconv.Itoa(i))
	}
	return list
}

// The first move waits for its target. The others gather behind it, and fill the next batch.
func TestGatheredMovesAreWrittenOnceInOrder(t *testing.T) {
	testcheck.AroundBatchSize(t, consumer.MoveBatch, func(t *testing.T, count int) {
		bubbleIn(t, soleMode, 1, func(t *testing.T, s *stack) {
			s.resolveOnly("x")
			s.moving(t)
			want := countingBodies(1 + count)
			s.write(0, grouped("g", want...)...)
			q := s.standard()
			s.wantCounts(q, int64(len(want)), 0, 0)
			testcheck.Elapse(time.Second)

			mend := s.failCalls("StreamWrite", dead)
			var movers sync.WaitGroup
			for _, batch := range slices.AppendSeq([][]string{want[:1]}, slices.Chunk(want[1:], 100)) {
				movers.Go(func() {
					if moved, err := startMove(t.Context(), s.c, q, consumer.TargetOf("x"), len(batch)); moved != len(batch) || err != nil {
						t.Errorf("moved %d, %v; want %d", moved, err, len(batch))
					}
				})
				testcheck.Elapse(50 * time.Millisecond)
			}
			mend()
			movers.Wait()

			s.wantCounts(q, 0, 0, 0)
			if got := s.stored(t, dead); !slices.Equal(got, want) {
				t.Errorf("the target has %q, want the numbers below %d in order", got, len(want))
			}
		})
	})
}

func TestAllRejectedMovesAreReleased(t *testing.T) {
	testcheck.AroundBatchSize(t, consumer.MoveBatch, func(t *testing.T, count int) {
		bubbleIn(t, soleMode, 1, func(t *testing.T, s *stack) {
			s.moving(t)
			all := plain(countingBodies(count)...)
			s.write(0, all...)
			q := s.standard()
			s.wantCounts(q, int64(count), 0, 0)
			testcheck.Elapse(time.Second)

			for batch := range slices.Chunk(all, 200) {
				if _, err := startMove(t.Context(), s.c, q, consumer.TargetSources, len(batch)); !errors.Is(err, consumer.ErrQueueGone) {
					t.Fatalf("a move without a target returned %v, want ErrQueueGone", err)
				}
			}
			s.wantCounts(q, 0, int64(count), 0)

			testcheck.Must(t, q.ReleaseRejected(t.Context()))
			s.wantCounts(q, int64(count), 0, 0)
		})
	})
}

func TestPeekFindsEachMessageOnceInBothDirections(t *testing.T) {
	for _, size := range []int{consumer.StrideMessages, consumer.HeadMessages} {
		testcheck.AroundBatchSize(t, size, func(t *testing.T, count int) {
			bubbleIn(t, soleMode, 1, func(_ *testing.T, s *stack) {
				want := countingBodies(count)
				s.write(0, grouped("g", want...)...)
				s.wantPeek(spec(true), consumer.PeekRequest{Max: size}, want...)

				slices.Reverse(want)
				end := consumer.Position{Offset: int64(count)}
				s.wantPeek(spec(true), consumer.PeekRequest{Max: size, From: end, OnePartition: true, Newest: true}, want...)
			})
		})
	}
}

func TestRankFindsEachBlockedGroupOnce(t *testing.T) {
	testcheck.AroundBatchSize(t, consumer.FirstRankedBatch, func(t *testing.T, count int) {
		bubbleIn(t, soleMode, 2, func(t *testing.T, s *stack) {
			want := countingBodies(count)
			for i, body := range want {
				s.write(int64(2*i/count), grouped(body, body)...)
			}
			s.receiveMany(s.fifo(), count)

			s.openAndClosed(spec(true), func() {
				found, complete, err := s.c.Rank(t.Context(), spec(true), consumer.PeekRequest{Max: 2 * count}, false)
				testcheck.Must(t, err)

				var got []string
				for _, m := range found.Messages {
					got = append(got, string(m.Record.Data))
				}
				if !complete || !slices.Equal(got, want) {
					t.Errorf("got %q (complete: %t), want %q", got, complete, want)
				}
			})
		})
	})
}

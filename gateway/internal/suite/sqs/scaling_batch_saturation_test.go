package sqs_test

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
)

// The load is three times the limit, and no sender retries. The entries of a failed request are therefore wasted.
func TestSaturatedShardsConfirmMostOfTheirLimit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const shards, rate, seconds = 8, 25, 15
	const burst = 5 * time.Second
	teststack.Run(t, teststack.Options{Pool: func(o *partition.Options) { o.FIFORate = rate }}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", teststack.Sharded("q.fifo", shards, "YdbMaxActivePartitions", fmt.Sprint(shards)))
		from := time.Now().Add(burst)
		until := from.Add(seconds * time.Second)

		var confirmed, singles, confirmedSingles atomic.Int64
		confirm := func(counter *atomic.Int64, n int64) {
			if now := time.Now(); now.After(from) && now.Before(until) {
				counter.Add(n)
			}
		}

		var running sync.WaitGroup
		for batch := 0; time.Now().Before(until); batch++ {
			prefix := fmt.Sprint(batch, "-")
			var groups []string
			for i := range 10 {
				groups = append(groups, fmt.Sprint(prefix, i))
			}
			running.Go(func() {
				if !s.OfferBatch(q, teststack.BatchEntries(prefix, groups...)) {
					confirm(&confirmed, 10)
				}
			})

			testcheck.Sleep(10 * time.Second / (3 * shards * rate))
			if batch%10 == 0 {
				confirm(&singles, 1)
				request := s.Request("SendMessage", object{"QueueUrl": q, "MessageBody": prefix, "MessageGroupId": prefix})
				running.Go(func() {
					if got, err := s.Do(t.Context(), request); err == nil && got.Status == http.StatusOK {
						confirm(&confirmedSingles, 1)
					}
				})
			}
		}
		running.Wait()

		share := float64(confirmed.Load()+confirmedSingles.Load()) / (shards * rate * seconds)
		if share < 0.9 || share > 1.1 {
			t.Errorf("%.3f of the limit was confirmed, want 0.9 to 1.1", share)
		}
		if got, sent := confirmedSingles.Load(), singles.Load(); got < sent/10 {
			t.Errorf("%d of %d single sends were confirmed, want at least a tenth", got, sent)
		}
	})
}

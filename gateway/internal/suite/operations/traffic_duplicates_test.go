package operations_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func wantDuplicates(t *testing.T, s *teststack.Stack, want float64) {
	t.Helper()
	_, counters := teststack.NewScraper(t, s, teststack.AllQueues()).Gather()
	if got := counters["deduplicated_messages_total q.fifo"]; got != want {
		t.Errorf("the gateway counts %.0f duplicates, want %.0f", got, want)
	}
}

func TestOwnerCountsDuplicatesSentThroughAnotherGateway(t *testing.T) {
	t.Parallel()
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		url := f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true"})
		owner := f.ShardOwner("q.fifo", 0, 1).Stack
		other := f.All[0].Stack
		if other == owner {
			other = f.All[1].Stack
		}
		send := func(prefix string, n int) {
			t.Helper()
			teststack.WantBatch(t, other.TryBatch(t.Context(), url, teststack.BatchEntries(prefix, slices.Repeat([]string{"g"}, n)...)), fmt.Sprint(n, " []"))
		}

		send("a", 10)
		if _, counters := teststack.NewScraper(t, owner, teststack.AllQueues()).Gather(); len(counters) > 0 {
			t.Errorf("forwarded sends without duplicates have added series at the owner: %v", counters)
		}

		send("a", 10)
		send("a", 9)
		owner.WantWarning("q.fifo")

		send("a", 1)
		warning := owner.WantWarning("q.fifo", "20 of the 30 messages", "its own MessageDeduplicationId")
		owner.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q.fifo", warning)
		other.WantWarning("q.fifo")

		send("b", 10) // The duplicates no longer outnumber the stored messages.
		owner.WantWarning("q.fifo")
		wantDuplicates(t, owner, 20)
		wantDuplicates(t, other, 0)
	})
}

func TestDuplicatesWithinABatchCountOnlyIfItSucceeds(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Pool: teststack.FIFORate(1)}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		teststack.WantBatch(t, s.TryBatch(t.Context(), url, teststack.BatchEntries("fill", "g", "g")), "2 []")

		entries := teststack.BatchEntries("m", "g", "g", "g")
		for _, e := range entries {
			e["MessageDeduplicationId"] = "constant"
		}
		teststack.WantBatch(t, s.TryBatch(t.Context(), url, entries), "RequestThrottled")
		wantDuplicates(t, s, 0)

		testcheck.Elapse(3 * time.Second)
		teststack.WantBatch(t, s.TryBatch(t.Context(), url, entries), "3 []")
		wantDuplicates(t, s, 2)
	})
}

func TestResentEntriesAreNotDuplicates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, url, mixed := teststack.NewFleetWithFullShard(t, time.Second, nil)

		began := time.Now()
		teststack.WantBatch(t, f.All[0].TryBatch(t.Context(), url, mixed), "3 []")
		if time.Since(began) == 0 {
			t.Fatal("the gateway has not resent any entry")
		}

		for _, member := range f.All {
			wantDuplicates(t, member.Stack, 0)
		}
	})
}

// The owner of a shard cannot know that another shard has failed the request, so it counts the client's retries.
func TestDuplicateWarningExplainsPartlyThrottledBatches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, url, _ := teststack.NewFleetWithFullShard(t, 9*time.Second, nil)
		groups := append(slices.Repeat([]string{teststack.GroupInShard(1, 2)}, 9), teststack.GroupInShard(0, 2))

		for range 4 {
			teststack.WantBatch(t, f.All[0].TryBatch(t.Context(), url, teststack.BatchEntries("m", groups...)), "ServiceUnavailable")
		}

		f.ShardOwner("q.fifo", 1, 2).WantWarning("q.fifo", "27 of the", "partly throttled", "keep that ID in retries")
	})
}

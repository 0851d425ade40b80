package overview_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

func wantDuplicates(t *testing.T, s *teststack.Stack, want float64) {
	t.Helper()
	_, counters := teststack.NewScraper(t, s, teststack.AllDepths()).Gather()
	if got := counters["deduplicated_messages_total q.fifo"]; got != want {
		t.Errorf("the gateway counts %.0f duplicates, want %.0f", got, want)
	}
}

func TestOwnerCountsDuplicatesSentThroughAnotherGateway(t *testing.T) {
	t.Parallel()
	teststack.InShardFleet(t, func(t *testing.T, f *teststack.Fleet) {
		url := f.All[0].Create("q.fifo", object{"FifoQueue": "true"})
		owner := f.ShardOwner("q.fifo", 0, 1).Stack
		other := f.All[0].Stack
		if other == owner {
			other = f.All[1].Stack
		}
		send := func(prefix string, n int) {
			t.Helper()
			teststack.WantReply(t, other.TryBatch(t.Context(), url, teststack.EntriesIn(prefix, teststack.Repeated("g", n)...)), fmt.Sprint(n, " []"))
		}

		send("a", 10)
		if _, counters := teststack.NewScraper(t, owner, teststack.AllDepths()).Gather(); len(counters) > 0 {
			t.Errorf("forwarded sends without duplicates have added series at the owner: %v", counters)
		}

		send("a", 10)
		send("a", 9)
		wantWarning(t, owner, "q.fifo")

		send("a", 1)
		warning := wantWarning(t, owner, "q.fifo", "20 of the 30 messages", "its own MessageDeduplicationId")
		owner.Visit(console.Options{}).See(http.StatusOK, "/ui/queues/q.fifo", warning)
		wantWarning(t, other, "q.fifo")

		send("b", 10) // The duplicates no longer outnumber the stored messages.
		wantWarning(t, owner, "q.fifo")
		wantDuplicates(t, owner, 20)
		wantDuplicates(t, other, 0)
	})
}

func TestDuplicatesWithinABatchCountOnlyIfItSucceeds(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{Pool: teststack.AtRate(1)}, func(t *testing.T, s *teststack.Stack) {
		url := s.Create("q.fifo", object{"FifoQueue": "true"})
		teststack.WantReply(t, s.TryBatch(t.Context(), url, teststack.EntriesIn("fill", "g", "g")), "2 []")

		entries := teststack.EntriesIn("m", "g", "g", "g")
		for _, e := range entries {
			e["MessageDeduplicationId"] = "constant"
		}
		teststack.WantReply(t, s.TryBatch(t.Context(), url, entries), "RequestThrottled")
		wantDuplicates(t, s, 0)

		testcheck.Elapse(3 * time.Second)
		teststack.WantReply(t, s.TryBatch(t.Context(), url, entries), "3 []")
		wantDuplicates(t, s, 2)
	})
}

func TestResentEntriesAreNotDuplicates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := new(teststack.Fleet)
		url, mixed := teststack.TwoShards(t, f, time.Second)

		began := time.Now()
		teststack.WantReply(t, f.All[0].TryBatch(t.Context(), url, mixed), "3 []")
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
		f := new(teststack.Fleet)
		url, _ := teststack.TwoShards(t, f, 9*time.Second)
		groups := append(teststack.Repeated(teststack.GroupIn(1, 2), 9), teststack.GroupIn(0, 2))

		for range 4 {
			teststack.WantReply(t, f.All[0].TryBatch(t.Context(), url, teststack.EntriesIn("m", groups...)), "ServiceUnavailable")
		}

		wantWarning(t, f.ShardOwner("q.fifo", 1, 2).Stack, "q.fifo", "27 of the", "partly throttled", "keep that ID in retries")
	})
}

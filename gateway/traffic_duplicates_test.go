package gateway_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
)

func wantDuplicates(t *testing.T, s *stack, want float64) {
	t.Helper()
	_, counters := newScraper(t, s, allDepths()).gather()
	if got := counters["deduplicated_messages_total q.fifo"]; got != want {
		t.Errorf("the gateway counts %.0f duplicates, want %.0f", got, want)
	}
}

func TestOwnerCountsDuplicatesSentThroughAnotherGateway(t *testing.T) {
	t.Parallel()
	inShardFleet(t, func(t *testing.T, f *fleet) {
		url := f.all[0].create("q.fifo", object{"FifoQueue": "true"})
		owner := f.shardOwner("q.fifo", 0, 1).stack
		other := f.all[0].stack
		if other == owner {
			other = f.all[1].stack
		}
		send := func(prefix string, n int) {
			t.Helper()
			wantReply(t, other.tryBatch(t.Context(), url, entriesIn(prefix, repeated("g", n)...)), fmt.Sprint(n, " []"))
		}

		send("a", 10)
		if _, counters := newScraper(t, owner, allDepths()).gather(); len(counters) > 0 {
			t.Errorf("forwarded sends without duplicates have added series at the owner: %v", counters)
		}

		send("a", 10)
		send("a", 9)
		wantWarning(t, owner, "q.fifo")

		send("a", 1)
		warning := wantWarning(t, owner, "q.fifo", "20 of the 30 messages", "its own MessageDeduplicationId")
		owner.visit(console.Options{}).see(http.StatusOK, "/ui/queues/q.fifo", warning)
		wantWarning(t, other, "q.fifo")

		send("b", 10) // The duplicates no longer outnumber the stored messages.
		wantWarning(t, owner, "q.fifo")
		wantDuplicates(t, owner, 20)
		wantDuplicates(t, other, 0)
	})
}

func TestDuplicatesWithinABatchCountOnlyIfItSucceeds(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{pool: atRate(1)}, func(t *testing.T, s *stack) {
		url := s.create("q.fifo", object{"FifoQueue": "true"})
		wantReply(t, s.tryBatch(t.Context(), url, entriesIn("fill", "g", "g")), "2 []")

		entries := entriesIn("m", "g", "g", "g")
		for _, e := range entries {
			e["MessageDeduplicationId"] = "constant"
		}
		wantReply(t, s.tryBatch(t.Context(), url, entries), "RequestThrottled")
		wantDuplicates(t, s, 0)

		testcheck.Elapse(3 * time.Second)
		wantReply(t, s.tryBatch(t.Context(), url, entries), "3 []")
		wantDuplicates(t, s, 2)
	})
}

func TestResentEntriesAreNotDuplicates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := new(fleet)
		url, mixed := twoShards(t, f, time.Second)

		began := time.Now()
		wantReply(t, f.all[0].tryBatch(t.Context(), url, mixed), "3 []")
		if time.Since(began) == 0 {
			t.Fatal("the gateway has not resent any entry")
		}

		for _, member := range f.all {
			wantDuplicates(t, member.stack, 0)
		}
	})
}

// The owner of a shard cannot know that another shard has failed the request, so it counts the client's retries.
func TestDuplicateWarningExplainsPartlyThrottledBatches(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := new(fleet)
		url, _ := twoShards(t, f, 9*time.Second)
		groups := append(repeated(groupIn(1, 2), 9), groupIn(0, 2))

		for range 4 {
			wantReply(t, f.all[0].tryBatch(t.Context(), url, entriesIn("m", groups...)), "ServiceUnavailable")
		}

		wantWarning(t, f.shardOwner("q.fifo", 1, 2).stack, "q.fifo", "27 of the", "partly throttled", "keep that ID in retries")
	})
}

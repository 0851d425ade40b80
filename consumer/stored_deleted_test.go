package consumer_test

import (
	"slices"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
)

func TestClosedQueueSkipsDeletedMessages(t *testing.T) {
	withAged(t, func(t *testing.T, a *aged) {
		a.expireFailureBeforeRange(t)
		a.wantRangesSkipped("a count of the empty queue", func() { a.wantClosedCounts(a.of, consumer.Counts{}) })

		first := a.write(0, message{body: "a"}, message{body: "b", delay: 900})
		want := consumer.Counts{Visible: 1, Delayed: 1}
		a.wantRangesSkipped("a count", func() { a.wantClosedCounts(a.of, want) })
		a.wantRangesSkipped("a scrape", func() {
			if got, err := a.c.Depth(t.Context(), a.of); err != nil || got.Counts != want {
				t.Errorf("the depth is %+v, %v; want %+v", got.Counts, err, want)
			}
		})

		if got := a.search(0); !slices.Equal(got, []int64{first, first + 1}) {
			t.Errorf("the unfinished messages are at %v", got)
		}
		if got := a.search(lease.StateDeleted); len(got) != longRange {
			t.Errorf("found %d of %d deleted messages", len(got), longRange)
		}
	})
}

func TestFailedCountSubtractsDeletes(t *testing.T) {
	withAged(t, func(t *testing.T, a *aged) {
		a.fail()
		a.pass(3)
		a.restart()
		a.write(0, message{body: "unread", delay: 900})

		mend := a.failCalls("StreamRead", topic)
		a.wantClosedCounts(a.of, consumer.Counts{Visible: 1, InFlight: 1})
		scraper := a.another("scraper")
		defer a.closeConsumer(scraper)
		if got, err := scraper.Depth(t.Context(), a.of); err == nil {
			t.Errorf("a scrape has returned the estimate %+v", got)
		}

		mend()
		testcheck.Elapse(time.Minute)
		a.wantClosedCounts(a.of, consumer.Counts{InFlight: 1, Delayed: 1})
	})
}

// Without a snapshot, the search has to read the failures that precede the deleted messages.
func TestSearchForOldMessagesSkipsDeletedOnes(t *testing.T) {
	withAged(t, func(t *testing.T, a *aged) {
		a.fail()
		a.pass(rangeReads) // The first messages end here.
		a.fail()
		a.deadLetter("deleted", 50*time.Minute)
		a.pass(longRange)
		a.closeWithoutSnapshot()

		sentBefore := func(age time.Duration) (sent time.Time) {
			a.wantRangesSkipped("the search", func() {
				var err error
				sent, err = a.c.SentBefore(t.Context(), a.of, time.Now().Add(-age), true)
				testcheck.Must(t, err)
			})
			return sent
		}
		if sent := sentBefore(20 * time.Minute); !sent.IsZero() {
			t.Errorf("found a message of %s, but the only old one is deleted", sent)
		}

		a.deadLetter("unfinished", 30*time.Minute)
		if sentBefore(20 * time.Minute).IsZero() {
			t.Error("the dead letter behind the deleted range was not found")
		}
	})
}

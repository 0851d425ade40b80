package admin_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// fillUnequally writes about 3,000 messages to 20 partitions of the queue q in turns. Partition 0 gets a third of them.
// It returns the bodies, newest first.
func fillUnequally(s *teststack.Stack) (bodies []string) {
	s.CreateQueue("q", object{"YdbMinActivePartitions": "20", "YdbMaxActivePartitions": "20"})
	for turn := range 120 {
		partition := int64(turn % 20)
		count := 17
		if partition == 0 {
			count = 170
		}
		records := teststack.NumberedRecords(len(bodies), len(bodies)+count, 0)
		s.WriteRecords("/local/q", partition, fmt.Sprint("writer", turn), records...)
		for _, r := range records {
			bodies = append(bodies, string(r.Data))
		}
		testcheck.Sleep(time.Second)
	}
	slices.Reverse(bodies)
	return bodies
}

func pageBodies(page admin.MessageList) (bodies []string) {
	for _, m := range page.Messages {
		bodies = append(bodies, m.Body.Text)
	}
	return bodies
}

func TestNewestFirstReadsEachMessageOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, teststack.Options{})
		want := fillUnequally(s)

		got, scanned := s.Search("q", "newest=true&limit=1000")
		if !slices.Equal(got, want) || scanned != int64(len(want)) {
			t.Errorf("listed %d messages (in order: %v) by reading %d, want %d", len(got), slices.Equal(got, want), scanned, len(want))
		}

		// A single page is full, although one partition has much of it.
		page := s.PeekMessages("q/messages?newest=true&limit=500")
		if !slices.Equal(pageBodies(page), want[:500]) || page.Scanned > 1500 {
			t.Errorf("a page has %d messages after reading %d, want the newest 500 after at most 1,500", len(page.Messages), page.Scanned)
		}
	})
}

// What the gateway keeps between pages serves neither another query, nor a repeated request, nor a late one.
func TestNewestFirstTokenStandsAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const query = "q/messages?newest=true&limit=1000"
		s := teststack.New(t, teststack.Options{})
		want := fillUnequally(s)
		second := query + "&page_token=" + s.PeekMessages(query).NextPageToken

		for _, body := range pageBodies(s.PeekMessages(second + "&body_limit=1")) {
			if body != "m" {
				t.Fatalf("got the body %q, want one byte", body)
			}
		}
		for range 2 {
			if got := pageBodies(s.PeekMessages(second)); !slices.Equal(got, want[1000:2000]) {
				t.Fatalf("the second page has %d messages, or the wrong ones", len(got))
			}
		}

		s.PeekMessages(query)
		testcheck.Elapse(11 * time.Second)
		if page := s.PeekMessages(second); page.Scanned < 1000 {
			t.Errorf("a late page has read %d messages, want all that it shows", page.Scanned)
		}
	})
}

func TestNewestFirstDoesNotDescribeTheTopicForEachPartition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.New(t, teststack.Options{})
		fillUnequally(s)
		s.Receive("q", object{"WaitTimeSeconds": 20}) // The search of a queue that is not open also describes its journal.
		testcheck.Sleep(time.Second)

		describes := func() int { return s.Control.Calls("DescribeConsumer") + s.Control.Calls("DescribeTopic") }
		before := describes()
		s.PeekMessages("q/messages?newest=true&limit=1000")
		if calls := describes() - before; calls >= 10 {
			t.Errorf("a page of 20 partitions made %d descriptions, want fewer than 10", calls)
		}
	})
}

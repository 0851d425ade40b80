package overview_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

// wantWarning checks that a queue has one warning with all the given parts, or no warning if there are no parts.
func wantWarning(t *testing.T, s *teststack.Stack, name string, parts ...string) (warning string) {
	t.Helper()
	warnings := teststack.DescribeDirectly(t, teststack.DirectAdmin(t, s), name).Warnings
	if len(warnings) != min(len(parts), 1) {
		t.Fatalf("%s has the warnings %q, want %q", name, warnings, parts)
	}

	for _, part := range parts {
		warning = warnings[0]
		if !strings.Contains(warning, part) {
			t.Errorf("the warning of %s lacks %q: %s", name, part, warning)
		}
	}
	return warning
}

func TestExpiryIsAnnounced(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"closed", "dead", "held"} {
			url := s.Create(name, object{"MessageRetentionPeriod": "100"})
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "a"})
		}
		s.Create("idle", teststack.RedriveTo("dead"))
		s.Messages(s.URLOf("held"), object{"VisibilityTimeout": 600})

		testcheck.Elapse(79 * time.Second)
		for _, name := range []string{"closed", "dead", "held"} {
			wantWarning(t, s, name)
		}

		testcheck.Elapse(2 * time.Second)
		wantWarning(t, s, "closed", "The oldest is 1m21s old, and a message is lost at 1m40s", "Raise MessageRetentionPeriod", "workers are running")
		wantWarning(t, s, "closed", "If only the topic's other consumers need these messages")
		wantWarning(t, s, "dead", "about to expire", "Redrive or export")
		wantWarning(t, s, "held", "about to expire", "Add workers")
		wantWarning(t, s, "idle")

		v := s.Visit(console.Options{})
		v.See(http.StatusOK, "/ui/queues/closed", "about to expire", "retention is 1 min 40 s", "1 min 40 s, and then they expire", "includes expired")
		v.See(http.StatusOK, "/ui/", "closed Expiring", "dead DLQ Expiring", "idle 0")
		if got := teststack.NewScraper(t, s, teststack.AllDepths()).Refreshed()["retention_seconds closed"]; got != 100 {
			t.Errorf("the exported period is %.0f, want 100", got)
		}
		if teststack.IsOpen(s, "closed") || teststack.IsOpen(s, "dead") {
			t.Error("a view or a scrape has opened a queue")
		}

		s.Call("SetQueueAttributes", object{"QueueUrl": s.URLOf("closed"), "Attributes": object{"MessageRetentionPeriod": "600"}})
		wantWarning(t, s, "closed")
	})
}

// work sends and deletes some messages, of which the first ones are delivered twice.
func work(s *teststack.Stack, url string, messages, retried int) {
	s.T.Helper()
	for i := range messages {
		s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": fmt.Sprint(i)})
		if i < retried {
			s.Messages(url, object{"VisibilityTimeout": 0})
		}
		s.Call("DeleteMessage", object{"QueueUrl": url, "ReceiptHandle": s.Messages(url, nil)[0]["ReceiptHandle"]})
	}
}

func TestRedeliveriesAreNamed(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		work(s, s.Create("few", nil), 4, 4)
		wantWarning(t, s, "few")

		work(s, s.Create("rare", nil), 10, 6)
		wantWarning(t, s, "rare")

		work(s, s.Create("slow", nil), 9, 6)
		warning := wantWarning(t, s, "slow", "6 of the 15 messages", "VisibilityTimeout of 30s", "handlers are probably failing")
		if strings.Contains(warning, "share") || strings.Contains(warning, "handles") {
			t.Errorf("the only gateway of a standard queue warns: %s", warning)
		}
		s.Visit(console.Options{}).See(http.StatusOK, "/ui/queues/slow", warning)

		testcheck.Elapse(5 * time.Minute)
		wantWarning(t, s, "slow")
	})
}

// The first message of every other batch fails, so all ten are delivered again.
func TestRetryOfOneMessageInTwentyOfAGroupRaisesNoWarning(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		url := s.Create("q.fifo", object{"FifoQueue": "true"})
		for i := range 20 {
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": fmt.Sprint(i)})
		}

		if failed := s.Messages(url, object{"MaxNumberOfMessages": 10, "VisibilityTimeout": 0}); len(failed) != 10 {
			t.Fatalf("the first batch has %d messages", len(failed))
		}
		for range 2 {
			for _, m := range s.Messages(url, object{"MaxNumberOfMessages": 10}) {
				s.Call("DeleteMessage", object{"QueueUrl": url, "ReceiptHandle": m["ReceiptHandle"]})
			}
		}

		wantWarning(t, s, "q.fifo")
	})
}

func TestRedeliveryWarningOfOneOfSeveralGateways(t *testing.T) {
	t.Parallel()
	teststack.InShardFleet(t, func(t *testing.T, f *teststack.Fleet) {
		s := f.All[0].Stack
		url := s.Create("slow.fifo", teststack.Sharded("slow.fifo", 1, "VisibilityTimeout", "1"))
		s.SendTo(url, 0, 1, "a")
		for range 6 {
			handle := s.Messages(url, nil)[0]["ReceiptHandle"]
			testcheck.Elapse(2 * time.Second)
			s.Rejected("DeleteMessage", object{"QueueUrl": url, "ReceiptHandle": handle})
		}

		wantWarning(t, s, "slow.fifo", "5 of the 6 messages", "failed for 6 expired receipt handles", "only this gateway's share")
	})
}

package admin_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestExpiryIsAnnounced(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"closed", "dead", "held"} {
			url := s.CreateQueue(name, object{"MessageRetentionPeriod": "100"})
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "a"})
		}
		s.CreateQueue("idle", teststack.RedriveTo("dead"))
		s.Receive(s.QueueURL("held"), object{"VisibilityTimeout": 600})

		testcheck.Elapse(79 * time.Second)
		for _, name := range []string{"closed", "dead", "held"} {
			s.WantWarning(name)
		}

		testcheck.Elapse(2 * time.Second)
		s.WantWarning("closed", "The oldest is 1m21s old, and a message is lost at 1m40s", "Raise MessageRetentionPeriod", "workers are running")
		s.WantWarning("closed", "If only the topic's other consumers need these messages")
		s.WantWarning("dead", "about to expire", "Redrive or export")
		s.WantWarning("held", "about to expire", "Add workers")
		s.WantWarning("idle")

		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/queues/closed", "about to expire", "retention is 1 min 40 s", "1 min 40 s, and then they expire", "includes expired")
		v.WantPage(http.StatusOK, "/ui/", "closed Expiring", "dead DLQ Expiring", "idle 0")
		if got := teststack.NewScraper(t, s, teststack.AllQueues()).Refreshed()["retention_seconds closed"]; got != 100 {
			t.Errorf("the exported period is %.0f, want 100", got)
		}
		if teststack.IsLoaded(s, "closed") || teststack.IsLoaded(s, "dead") {
			t.Error("a view or a scrape has opened a queue")
		}

		s.Call("SetQueueAttributes", object{"QueueUrl": s.QueueURL("closed"), "Attributes": object{"MessageRetentionPeriod": "600"}})
		s.WantWarning("closed")
	})
}

// work sends and deletes some messages, of which the first ones are delivered twice.
func work(s *teststack.Stack, url string, messages, retried int) {
	s.T.Helper()
	for i := range messages {
		s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": fmt.Sprint(i)})
		if i < retried {
			s.Receive(url, object{"VisibilityTimeout": 0})
		}
		s.Call("DeleteMessage", object{"QueueUrl": url, "ReceiptHandle": s.Receive(url, nil)[0]["ReceiptHandle"]})
	}
}

func TestRedeliveriesAreNamed(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		work(s, s.CreateQueue("few", nil), 4, 4)
		s.WantWarning("few")

		work(s, s.CreateQueue("rare", nil), 10, 6)
		s.WantWarning("rare")

		work(s, s.CreateQueue("slow", nil), 9, 6)
		warning := s.WantWarning("slow", "6 of the 15 messages", "VisibilityTimeout of 30s", "handlers are probably failing")
		if strings.Contains(warning, "share") || strings.Contains(warning, "handles") {
			t.Errorf("the only gateway of a standard queue warns: %s", warning)
		}
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/slow", warning)

		testcheck.Elapse(5 * time.Minute)
		s.WantWarning("slow")
	})
}

// The first message of every other batch fails, so all ten are delivered again.
func TestRetryOfOneMessageInTwentyOfAGroupRaisesNoWarning(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		for i := range 20 {
			s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": "m", "MessageGroupId": "g", "MessageDeduplicationId": fmt.Sprint(i)})
		}

		if failed := s.Receive(url, object{"MaxNumberOfMessages": 10, "VisibilityTimeout": 0}); len(failed) != 10 {
			t.Fatalf("the first batch has %d messages", len(failed))
		}
		for range 2 {
			for _, m := range s.Receive(url, object{"MaxNumberOfMessages": 10}) {
				s.Call("DeleteMessage", object{"QueueUrl": url, "ReceiptHandle": m["ReceiptHandle"]})
			}
		}

		s.WantWarning("q.fifo")
	})
}

func TestRedeliveryWarningOfOneOfSeveralGateways(t *testing.T) {
	t.Parallel()
	teststack.RunFleet(t, func(_ *testing.T, f *teststack.Fleet) {
		s := f.All[0].Stack
		url := s.CreateQueue("slow.fifo", teststack.Sharded("slow.fifo", 1, "VisibilityTimeout", "1"))
		s.SendToShard(url, 0, 1, "a")
		for range 6 {
			handle := s.Receive(url, nil)[0]["ReceiptHandle"]
			testcheck.Elapse(2 * time.Second)
			s.ErrorCode("DeleteMessage", object{"QueueUrl": url, "ReceiptHandle": handle})
		}

		s.WantWarning("slow.fifo", "5 of the 6 messages", "failed for 6 expired receipt handles", "only this gateway's share")
	})
}

package admin_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const fourteenDays = "1209600"

// createWithDeadLetterQueue creates a queue with one message, and its dead-letter queue "dead-" + name.
func createWithDeadLetterQueue(s *teststack.Stack, name, period, deadLetterPeriod string) {
	s.T.Helper()
	s.CreateQueue("dead-"+name, teststack.Sharded(name, 1, "MessageRetentionPeriod", deadLetterPeriod))

	policy := teststack.Text(teststack.RedriveTo("dead-" + name)["RedrivePolicy"])
	url := s.CreateQueue(name, teststack.Sharded(name, 1, "MessageRetentionPeriod", period, "RedrivePolicy", policy))
	s.SendToShard(url, 0, 1, "failing")
}

func TestFollowingTheExpiryAdviceKeepsDeadLetters(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		raise := func(name string) {
			s.Call("SetQueueAttributes", teststack.SetAttributesParams(name, object{"MessageRetentionPeriod": fourteenDays}))
		}
		createWithDeadLetterQueue(s, "emails", "60", "100")

		testcheck.Elapse(50 * time.Second)
		s.WantWarning("emails", "to at most 14 days", "The dead-letter queue dead-emails needs at least the same retention period")
		raise("emails")

		testcheck.Elapse(29 * time.Second)
		s.WantWarning("emails")

		testcheck.Elapse(2 * time.Second)
		warning := s.WantWarning("emails", "is 1m21s old", "at 1m40s", "Raise the MessageRetentionPeriod of dead-emails, to at most 14 days")
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/emails", warning)
		if teststack.IsLoaded(s, "dead-emails") {
			t.Error("a view has loaded the dead-letter queue")
		}

		raise("dead-emails")
		s.WantWarning("emails")

		testcheck.Elapse(30 * time.Second)
		for range 2 {
			s.Receive(s.QueueURL("emails"), object{"VisibilityTimeout": 0})
		}
		s.WantDrained("dead-emails", "failing")
	})
}

func TestExpiryAdviceOmitsADeadLetterQueueThatNeedsNoChange(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		createWithDeadLetterQueue(s, "orders.fifo", "60", "60")
		createWithDeadLetterQueue(s, "emails", "60", fourteenDays)

		testcheck.Elapse(50 * time.Second)
		for _, name := range []string{"orders.fifo", "emails"} {
			if warning := s.WantWarning(name, "about to expire"); strings.Contains(warning, "dead-letter") {
				t.Errorf("%s warns: %s", name, warning)
			}
		}
	})
}

func TestIgnoredRedrivePolicyIsReported(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		metrics := teststack.NewScraper(t, s, teststack.AllQueues())
		want := func(gauge float64, warning ...string) {
			t.Helper()
			s.WantWarning("jobs", warning...)
			if got := metrics.Refreshed()["redrive_ignored jobs"]; got != gauge {
				t.Errorf("the gauge is %.0f, want %.0f", got, gauge)
			}
		}

		const target = "dead@c.fifo" // A FIFO queue of this name is receive-only.
		s.StoreQueue(target)
		url := s.QueueURL(target)
		s.CreateQueue("jobs", teststack.RedriveTo(target))
		want(0)

		s.Call("DeleteQueue", object{"QueueUrl": url})
		want(1, target+" does not exist", "stay in jobs")

		s.CreateQueue(target, object{"FifoQueue": "true"})
		want(1, target+" is a receive-only queue")

		s.Call("DeleteQueue", object{"QueueUrl": url})
		s.StoreQueue(target)
		want(0)

		s.CreateQueue("jobs@dead", nil)
		_, err := s.Catalog.SetAttributes(t.Context(), "jobs", teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("jobs@dead", 1)})
		testcheck.Must(t, err)
		want(1, "is on the same YDB topic")

		if teststack.IsLoaded(s, "jobs") || teststack.IsLoaded(s, target) {
			t.Error("a view or a scrape has loaded a queue")
		}
	})
}

package overview_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
)

const fourteenDays = "1209600"

// createWithDeadLetterQueue creates a queue with one message, and its dead-letter queue "dead-" + name.
func createWithDeadLetterQueue(s *teststack.Stack, name, period, deadLetterPeriod string) {
	s.T.Helper()
	s.Create("dead-"+name, teststack.Sharded(name, 1, "MessageRetentionPeriod", deadLetterPeriod))

	policy := teststack.Text(teststack.RedriveTo("dead-" + name)["RedrivePolicy"])
	url := s.Create(name, teststack.Sharded(name, 1, "MessageRetentionPeriod", period, "RedrivePolicy", policy))
	s.SendTo(url, 0, 1, "failing")
}

func TestFollowingTheExpiryAdviceKeepsDeadLetters(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		raise := func(name string) {
			s.Call("SetQueueAttributes", teststack.ChangeOf(name, object{"MessageRetentionPeriod": fourteenDays}))
		}
		createWithDeadLetterQueue(s, "emails", "60", "100")

		testcheck.Elapse(50 * time.Second)
		wantWarning(t, s, "emails", "to at most 14 days", "The dead-letter queue dead-emails needs at least the same retention period")
		raise("emails")

		testcheck.Elapse(29 * time.Second)
		wantWarning(t, s, "emails")

		testcheck.Elapse(2 * time.Second)
		warning := wantWarning(t, s, "emails", "is 1m21s old", "at 1m40s", "Raise the MessageRetentionPeriod of dead-emails, to at most 14 days")
		s.Visit(console.Options{}).See(http.StatusOK, "/ui/queues/emails", warning)
		if teststack.IsOpen(s, "dead-emails") {
			t.Error("a view has loaded the dead-letter queue")
		}

		raise("dead-emails")
		wantWarning(t, s, "emails")

		testcheck.Elapse(30 * time.Second)
		for range 2 {
			s.Messages(s.URLOf("emails"), object{"VisibilityTimeout": 0})
		}
		s.WantBodies("dead-emails", "failing")
	})
}

func TestExpiryAdviceOmitsADeadLetterQueueThatNeedsNoChange(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		createWithDeadLetterQueue(s, "orders.fifo", "60", "60")
		createWithDeadLetterQueue(s, "emails", "60", fourteenDays)

		testcheck.Elapse(50 * time.Second)
		for _, name := range []string{"orders.fifo", "emails"} {
			if warning := wantWarning(t, s, name, "about to expire"); strings.Contains(warning, "dead-letter") {
				t.Errorf("%s warns: %s", name, warning)
			}
		}
	})
}

func TestIgnoredRedrivePolicyIsReported(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		metrics := teststack.NewScraper(t, s, teststack.AllDepths())
		want := func(gauge float64, warning ...string) {
			t.Helper()
			wantWarning(t, s, "jobs", warning...)
			if got := metrics.Refreshed()["redrive_ignored jobs"]; got != gauge {
				t.Errorf("the gauge is %.0f, want %.0f", got, gauge)
			}
		}

		const target = "dead@c.fifo" // A FIFO queue of this name is receive-only.
		url := s.Create(target, nil)
		s.Create("jobs", teststack.RedriveTo(target))
		want(0)

		s.Call("DeleteQueue", object{"QueueUrl": url})
		want(1, target+" does not exist", "stay in jobs")

		s.Create(target, object{"FifoQueue": "true"})
		want(1, target+" is a receive-only queue")

		s.Call("DeleteQueue", object{"QueueUrl": url})
		s.Create(target, nil)
		want(0)

		s.Create("jobs@dead", nil)
		_, err := s.Catalog.SetAttributes(t.Context(), "jobs", teststack.Settings{"RedrivePolicy": teststack.LoopingPolicy})
		testcheck.Must(t, err)
		want(1, "is on the same YDB topic")

		if teststack.IsOpen(s, "jobs") || teststack.IsOpen(s, target) {
			t.Error("a view or a scrape has loaded a queue")
		}
	})
}

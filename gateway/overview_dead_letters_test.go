package gateway_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
)

const fourteenDays = "1209600"

// createWithDeadLetterQueue creates a queue with one message, and its dead-letter queue "dead-" + name.
func (s *stack) createWithDeadLetterQueue(name, period, deadLetterPeriod string) {
	s.t.Helper()
	s.create("dead-"+name, sharded(name, 1, "MessageRetentionPeriod", deadLetterPeriod))

	policy := text(redriveTo("dead-" + name)["RedrivePolicy"])
	url := s.create(name, sharded(name, 1, "MessageRetentionPeriod", period, "RedrivePolicy", policy))
	s.sendTo(url, 0, 1, "failing")
}

func TestFollowingTheExpiryAdviceKeepsDeadLetters(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		raise := func(name string) {
			s.call("SetQueueAttributes", changeOf(name, object{"MessageRetentionPeriod": fourteenDays}))
		}
		s.createWithDeadLetterQueue("emails", "60", "100")

		testcheck.Elapse(50 * time.Second)
		wantWarning(t, s, "emails", "to at most 14 days", "The dead-letter queue dead-emails needs at least the same retention period")
		raise("emails")

		testcheck.Elapse(29 * time.Second)
		wantWarning(t, s, "emails")

		testcheck.Elapse(2 * time.Second)
		warning := wantWarning(t, s, "emails", "is 1m21s old", "at 1m40s", "Raise the MessageRetentionPeriod of dead-emails, to at most 14 days")
		s.visit(console.Options{}).see(http.StatusOK, "/ui/queues/emails", warning)
		if isOpen(s, "dead-emails") {
			t.Error("a view has loaded the dead-letter queue")
		}

		raise("dead-emails")
		wantWarning(t, s, "emails")

		testcheck.Elapse(30 * time.Second)
		for range 2 {
			s.messages(s.urlOf("emails"), object{"VisibilityTimeout": 0})
		}
		s.wantBodies("dead-emails", "failing")
	})
}

func TestExpiryAdviceOmitsADeadLetterQueueThatNeedsNoChange(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.createWithDeadLetterQueue("orders.fifo", "60", "60")
		s.createWithDeadLetterQueue("emails", "60", fourteenDays)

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
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		metrics := newScraper(t, s, allDepths())
		want := func(gauge float64, warning ...string) {
			t.Helper()
			wantWarning(t, s, "jobs", warning...)
			if got := metrics.refreshed()["redrive_ignored jobs"]; got != gauge {
				t.Errorf("the gauge is %.0f, want %.0f", got, gauge)
			}
		}

		const target = "dead@c.fifo" // A FIFO queue of this name is receive-only.
		url := s.create(target, nil)
		s.create("jobs", redriveTo(target))
		want(0)

		s.call("DeleteQueue", object{"QueueUrl": url})
		want(1, target+" does not exist", "stay in jobs")

		s.create(target, object{"FifoQueue": "true"})
		want(1, target+" is a receive-only queue")

		s.call("DeleteQueue", object{"QueueUrl": url})
		s.create(target, nil)
		want(0)

		s.create("jobs@dead", nil)
		_, err := s.catalog.SetAttributes(t.Context(), "jobs", settings{"RedrivePolicy": loopingPolicy})
		testcheck.Must(t, err)
		want(1, "is on the same YDB topic")

		if isOpen(s, "jobs") || isOpen(s, target) {
			t.Error("a view or a scrape has loaded a queue")
		}
	})
}

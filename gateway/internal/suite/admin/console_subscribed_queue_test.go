package admin_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestQueuePageNamesItsSNSTopics(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("other", nil)
		s.Declare(teststack.DeclaredSubscription("refunds", nil))
		s.Declare(teststack.DeclaredSubscription("orders", nil))

		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/queues/q", "subscribed to the SNS topics orders , refunds . Unsubscribe it first.", "SNS topics orders , refunds Created")
		if page := v.WantPage(http.StatusOK, "/ui/queues/other"); strings.Contains(page, "refunds") || strings.Contains(page, "Unsubscribe") {
			t.Error("a queue without subscriptions appears to have one")
		}
	})
}

func TestListPreviewsThePublishedMessage(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.Declare(teststack.DeclaredSubscription("orders", nil))
		for _, message := range []string{"<b>short</b>", "truncated " + strings.Repeat("x", 10_000)} {
			s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"orders", "Message", message)
		}
		testcheck.Elapse(time.Second)

		page := s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q/messages")
		for _, want := range []string{"&lt;b&gt;short&lt;/b&gt;</code>", "truncated xxx"} {
			if !strings.Contains(page, `<code class="preview">`+want) {
				t.Errorf("no preview begins with %q", want)
			}
		}
	})
}

// These are the selections that the manual recommends.
func TestNotificationsCanBeSearched(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.Declare(teststack.DeclaredSubscription("orders", nil))
		for _, status := range []string{"open", "paid"} {
			const first = "MessageAttributes.entry.1."
			s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"orders", "Message", `{"status":"`+status+`"}`,
				first+"Name", "status", first+"Value.DataType", "String", first+"Value.StringValue", status)
		}
		testcheck.Elapse(time.Second)

		for _, query := range []url.Values{
			{"filter": {`{"MessageAttributes":{"status":{"Value":["paid"]}}}`}},
			{"contains": {`\"status\":\"paid\"`}},
		} {
			if found, _ := s.Search("q", query.Encode()); len(found) != 1 || !strings.Contains(found[0], "paid") {
				t.Errorf("%v finds %q", query, found)
			}
		}
	})
}

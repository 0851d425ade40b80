package access_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"sqsgate/gateway/api"
	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/testcheck"
)

// An attribute that the catalog reads from the topic, but that the list lacks, would escape the check of rights.
func TestTopicSettingsAreThoseOfTheTopic(t *testing.T) {
	t.Parallel()
	teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
		s.Create("q", nil)
		q := s.StoredEntry("q")
		described, err := s.Catalog.TopicAttributes(t.Context(), &q)
		testcheck.Must(t, err)

		listed := slices.Sorted(slices.Values(api.TopicSettingNames()))
		if got := slices.Sorted(maps.Keys(described)); !slices.Equal(got, listed) {
			t.Errorf("the catalog reports %v, and the list has %v", got, listed)
		}
		s.Visit(console.Options{}).See(http.StatusOK, "/ui/queues/q", listed...) // Its form has a field for each.
	})
}

func TestEachTopicSettingNeedsTheRightToTheWholeTopic(t *testing.T) {
	t.Parallel()
	p := teststack.WithKeys(t, "off", sigv4.Key{AccessKeyID: "NARROW", Queues: []string{"orders@"}, Topics: []string{"events"}})
	teststack.InBubble(t, p, func(t *testing.T, s *teststack.Stack) {
		s.WantAs("ADMIN", "CreateQueue", queueWith("orders", nil), "200")
		s.WantAs("NARROW", "CreateQueue", queueWith("orders@billing", nil), "200")
		s.WantOutcome(s.SNSAs("ADMIN", "CreateTopic", teststack.WithAttributes([]string{"Name", "events"}, "YdbTopic", "orders")...), "200")
		q := s.StoredEntry("orders")
		current, err := s.Catalog.TopicAttributes(t.Context(), &q)
		testcheck.Must(t, err)

		for _, name := range api.TopicSettingNames() {
			set := object{name: current[name]}
			denied := "403 " + name + " applies to all users of the YDB topic"
			s.WantAs("NARROW", "SetQueueAttributes", teststack.ChangeOf("orders@billing", set), denied)
			s.WantAs("NARROW", "CreateQueue", queueWith("orders@other", set), denied)
			s.WantAs("ADMIN", "SetQueueAttributes", teststack.ChangeOf("orders@billing", set), "200")

			params := []string{"TopicArn", teststack.TopicPrefix + "events", "AttributeName", name, "AttributeValue", current[name]}
			s.WantOutcome(s.SNSAs("NARROW", "SetTopicAttributes", params...), "403")
			s.WantOutcome(s.SNSAs("ADMIN", "SetTopicAttributes", params...), "200")
		}

		s.WantAs("NARROW", "SetQueueAttributes", teststack.ChangeOf("orders@billing", object{"VisibilityTimeout": "1"}), "200")
		s.WantOutcome(s.SNSAs("NARROW", "SetTopicAttributes", "TopicArn", teststack.TopicPrefix+"events", "AttributeName", "DisplayName", "AttributeValue", "x"), "200")
	})
}

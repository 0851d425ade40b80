package gateway_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"sqsgate/gateway/api"
	"sqsgate/gateway/internal/console"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/testcheck"
)

// An attribute that the catalog reads from the topic, but that the list lacks, would escape the check of rights.
func TestTopicSettingsAreThoseOfTheTopic(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		s.create("q", nil)
		q := s.storedEntry("q")
		described, err := s.catalog.TopicAttributes(t.Context(), &q)
		testcheck.Must(t, err)

		listed := slices.Sorted(slices.Values(api.TopicSettingNames()))
		if got := slices.Sorted(maps.Keys(described)); !slices.Equal(got, listed) {
			t.Errorf("the catalog reports %v, and the list has %v", got, listed)
		}
		s.visit(console.Options{}).see(http.StatusOK, "/ui/queues/q", listed...) // Its form has a field for each.
	})
}

func TestEachTopicSettingNeedsTheRightToTheWholeTopic(t *testing.T) {
	t.Parallel()
	p := withKeys(t, "off", sigv4.Key{AccessKeyID: "NARROW", Queues: []string{"orders@"}, Topics: []string{"events"}})
	inBubble(t, p, func(t *testing.T, s *stack) {
		s.wantAs("ADMIN", "CreateQueue", queueWith("orders", nil), "200")
		s.wantAs("NARROW", "CreateQueue", queueWith("orders@billing", nil), "200")
		s.wantOutcome(s.snsAs("ADMIN", "CreateTopic", withAttributes([]string{"Name", "events"}, "YdbTopic", "orders")...), "200")
		q := s.storedEntry("orders")
		current, err := s.catalog.TopicAttributes(t.Context(), &q)
		testcheck.Must(t, err)

		for _, name := range api.TopicSettingNames() {
			set := object{name: current[name]}
			denied := "403 " + name + " applies to all users of the YDB topic"
			s.wantAs("NARROW", "SetQueueAttributes", changeOf("orders@billing", set), denied)
			s.wantAs("NARROW", "CreateQueue", queueWith("orders@other", set), denied)
			s.wantAs("ADMIN", "SetQueueAttributes", changeOf("orders@billing", set), "200")

			params := []string{"TopicArn", topicPrefix + "events", "AttributeName", name, "AttributeValue", current[name]}
			s.wantOutcome(s.snsAs("NARROW", "SetTopicAttributes", params...), "403")
			s.wantOutcome(s.snsAs("ADMIN", "SetTopicAttributes", params...), "200")
		}

		s.wantAs("NARROW", "SetQueueAttributes", changeOf("orders@billing", object{"VisibilityTimeout": "1"}), "200")
		s.wantOutcome(s.snsAs("NARROW", "SetTopicAttributes", "TopicArn", topicPrefix+"events", "AttributeName", "DisplayName", "AttributeValue", "x"), "200")
	})
}

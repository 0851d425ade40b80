package access_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// An attribute that the catalog reads from the topic, but that the list lacks, would escape the check of rights.
func TestTopicSettingsAreThoseOfTheTopic(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		q := s.CatalogEntry("q")
		described, err := s.Catalog.TopicAttributes(t.Context(), &q)
		testcheck.Must(t, err)

		listed := slices.Sorted(slices.Values(api.TopicSettingNames()))
		if got := slices.Sorted(maps.Keys(described)); !slices.Equal(got, listed) {
			t.Errorf("the catalog reports %v, and the list has %v", got, listed)
		}
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/q", listed...) // Its form has a field for each.
	})
}

func TestEachTopicSettingNeedsTheRightToTheWholeTopic(t *testing.T) {
	t.Parallel()
	p := teststack.WithKeys(t, "off", sigv4.Key{AccessKeyID: "NARROW", Queues: []string{"orders@"}, Topics: []string{"events"}})
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		s.WantAs("ADMIN", "CreateQueue", queueWith("orders", nil), "200")
		s.WantAs("NARROW", "CreateQueue", queueWith("orders@billing", nil), "200")
		s.WantSNS(snsAs(s, "ADMIN", "CreateTopic", teststack.AppendAttributes([]string{"Name", "events"}, "YdbTopic", "orders")...), "200")
		q := s.CatalogEntry("orders")
		current, err := s.Catalog.TopicAttributes(t.Context(), &q)
		testcheck.Must(t, err)

		for _, name := range api.TopicSettingNames() {
			set := object{name: current[name]}
			denied := "403 " + name + " applies to all users of the YDB topic"
			s.WantAs("NARROW", "SetQueueAttributes", teststack.SetAttributesParams("orders@billing", set), denied)
			s.WantAs("NARROW", "CreateQueue", queueWith("orders@other", set), denied)
			s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams("orders@billing", set), "200")

			params := []string{"TopicArn", teststack.TopicARNPrefix + "events", "AttributeName", name, "AttributeValue", current[name]}
			s.WantSNS(snsAs(s, "NARROW", "SetTopicAttributes", params...), "403")
			s.WantSNS(snsAs(s, "ADMIN", "SetTopicAttributes", params...), "200")
		}

		s.WantAs("NARROW", "SetQueueAttributes", teststack.SetAttributesParams("orders@billing", object{"VisibilityTimeout": "1"}), "200")
		s.WantSNS(snsAs(s, "NARROW", "SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+"events", "AttributeName", "DisplayName", "AttributeValue", "x"), "200")
	})
}

package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
)

func TestAnyTextIsPrintedAndReadBack(t *testing.T) {
	for _, text := range []string{
		"\t{\n\t\t\"kind\": [\"paid\"]\n\t}\n", "\n\ta", "\n", "  a\nb", "a\n\tb\n\n", "a\r\nb", "a\u2028b", "\u00a0a",
		"<<", "a: b, [c]", "owner:\u00a0ops", "\u200bx", "# a", "it's", "007", "null", "yes", strings.Repeat("long ", 50),
	} {
		texts := map[string]string{text: text}
		var want Config
		want.Region = text
		want.Queues = Queues{{Name: "q", Tags: texts}}
		want.SNSTopics = SNSTopics{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "q", Attributes: texts}}}}
		want.Auth.Keys = Keys{{AccessKeyID: "A", Principal: text, Queues: []string{text}}}

		var printed strings.Builder
		testcheck.Must(t, want.WriteYAML(&printed, want))
		var got struct {
			Region string
			Queues []Queue
			Topics []declared.Topic
			Auth   struct{ Keys []Key }
		}
		if err := yaml.Unmarshal([]byte(printed.String()), &got); err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}

		wanted := []any{text, want.Queues[0], want.SNSTopics[0], want.Auth.Keys[0]}
		if diff := cmp.Diff(wanted, []any{got.Region, got.Queues[0], got.Topics[0], got.Auth.Keys[0]}); diff != "" {
			t.Errorf("%q (-want +got):\n%s", text, diff)
		}
	}
}

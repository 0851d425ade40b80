package migrate

import (
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
)

func TestWrittenTextIsReadBack(t *testing.T) {
	for _, text := range []string{
		"\u3000注文", "owner:\u00a0ops", "\u200bx", "\u00a0x", "a\n\u00a0b", "a: \u2003b", "a\\\u2003b", "\t{\n}", " a\nb", "\na", "\n", "a\n\tb", "a\r\nb", "null", "<<", "# x", "true", "12",
	} {
		values := map[string]string{text: text}
		want := Plan{
			Queues: []*Queue{{Name: "q", Attributes: values, Tags: values}},
			Topics: []declared.Topic{{Name: "t", Attributes: values, Tags: values, Subscriptions: []declared.Subscription{{Queue: "q", Attributes: values}}}},
		}
		var file strings.Builder
		testcheck.Must(t, want.WriteYAML(&file, io.Discard))
		var got Plan
		if err := yaml.Unmarshal([]byte(file.String()), &got); err != nil {
			t.Errorf("%q: %v in\n%s", text, err, file.String())
			continue
		}
		if diff := cmp.Diff(want.Queues, got.Queues) + cmp.Diff(want.Topics, got.Topics); diff != "" {
			t.Errorf("%q (-want +got):\n%s", text, diff)
		}
	}
}

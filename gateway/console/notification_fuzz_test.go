package console

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"sqsgate/internal/testing/testcheck"
)

// Any body yields valid text. As the message of a notification, a text comes back whole, and a truncated notification
// yields its beginning.
func FuzzNotificationMessage(f *testing.F) {
	for i, text := range []string{
		"", "plain", "\"\\\n<é😀\x00\xff", notificationStart, notificationStart + `\ud83d\ude0`, notificationStart + `m"}`, `{"Type": [[`, `{"a":"b",}`,
	} {
		f.Add(text, uint16(3*i))
	}
	f.Fuzz(func(t *testing.T, text string, kept uint16) {
		if got := notificationMessage(text); !utf8.ValidString(got) {
			t.Errorf("the body yields %q", got)
		}

		message := strings.ToValidUTF8(text, "?")
		quoted, err := json.Marshal(message)
		testcheck.Must(t, err)
		rest := string(quoted[1:]) + `, "Timestamp" : "now"}`
		if got := notificationMessage(notificationStart + rest); got != message {
			t.Errorf("the notification yields %q", got)
		}

		cut := strings.ToValidUTF8(rest[:min(int(kept), len(rest))], "")
		got := notificationMessage(notificationStart + cut)
		const longestEscape = len(`\u0000`)
		if !strings.HasPrefix(message, got) || len(got) < min(len(cut)/longestEscape, len(message)) {
			t.Errorf("the notification that ends with %q yields %q", cut, got)
		}
	})
}

package console

import (
	"strings"
	"testing"
)

const notificationStart = `{"Type" : "Notification", "TopicArn" : "arn:orders", "Message" : "`

func TestPreviewedText(t *testing.T) {
	t.Parallel()
	const whole = notificationStart + `{\"total\":20}", "Timestamp" : "now"}`
	for _, match := range []string{"", "total", "beyond the truncated body"} {
		if got := previewedText(whole, match); got != `{"total":20}` {
			t.Errorf("a search for %q previews %q", match, got)
		}
	}

	for body, match := range map[string]string{
		whole:        "Timestamp",
		"plain text": "",
		`["Type", "Notification", "TopicArn", "a", "Message", "m"]`: "",
		`{"Type": "Notification", "Message": "m"}`:                  "",
		`{"Type": "Order", "TopicArn": "a", "Message": "m"}`:        "",
		`{"Type": "Notification", "TopicArn": "a", "Message": {}}`:  "",
	} {
		if got := previewedText(body, match); got != body {
			t.Errorf("%s is previewed as %q", body, got)
		}
	}
}

func TestPreviewOfATruncatedNotification(t *testing.T) {
	t.Parallel()
	const escaped = `a\"\\\u001Bb"}`
	for end := 1; end <= len(escaped); end++ {
		got := notificationMessage(notificationStart + escaped[:end])
		if got == "" || !strings.HasPrefix("a\"\\\x1bb", got) {
			t.Errorf("%s gives %q", escaped[:end], got)
		}
	}
}

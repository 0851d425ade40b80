package console

import (
	"encoding/json"
	"strings"
)

// previewedText returns the part of a body that a list previews. All SNS notifications begin alike, so for them it
// is the published message, unless the searched text occurs only in the JSON around that message.
func previewedText(body, match string) string {
	message := notificationMessage(body)
	if message == "" || (strings.Contains(body, match) && !strings.Contains(message, match)) {
		return body
	}
	return message
}

// notificationMessage returns the field Message of an SNS notification, or "" for any other body. The body may be
// truncated, so this function relies on the order in which SNS writes the fields.
func notificationMessage(body string) string {
	dec := json.NewDecoder(strings.NewReader(body))
	if first, err := dec.Token(); err != nil || first != json.Delim('{') {
		return ""
	}

	var isNotification, hasTopic bool
	for dec.More() {
		name, err := dec.Token()
		if err != nil {
			return ""
		}
		if name == "Message" && isNotification && hasTopic {
			return leadingString(strings.TrimLeft(body[dec.InputOffset():], ": \t\r\n"))
		}

		var value string
		if dec.Decode(&value) != nil {
			return ""
		}
		isNotification = isNotification || (name == "Type" && value == "Notification")
		hasTopic = hasTopic || name == "TopicArn"
	}
	return ""
}

// leadingString decodes the JSON string with which a text begins, or returns "". The text may end inside the string,
// and even inside an escape sequence.
func leadingString(text string) string {
	const longestEscape = len(`\u0000`)
	for dropped := range min(longestEscape, len(text)) {
		closed := text[:len(text)-dropped] + `"`

		var value string
		if json.NewDecoder(strings.NewReader(closed)).Decode(&value) == nil {
			return value
		}
	}
	return ""
}

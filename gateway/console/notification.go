package console

import (
	"encoding/json"
	"encoding/json/jsontext"
	"strings"

	"sqsgate/internal/human"
)

// previewedText returns the part of a body that a list previews. All SNS notifications begin alike, so for them it
// is the published message, unless the searched text occurs only in the JSON around that message.
func previewedText(body, match string) string {
	message := notificationMessage(body)
	_, inBody := human.Find([]byte(body), []byte(match))
	_, inMessage := human.Find([]byte(message), []byte(match))
	if message == "" || (inBody && !inMessage) {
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
			message, _ := jsontext.AppendUnquote(nil, strings.TrimLeft(body[dec.InputOffset():], ": \t\r\n")) // It decodes up to the string's end.
			return string(message)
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

package console

import "sqsgate/gateway/operator"

// An action that has succeeded, but maybe not as the user expects, sets the form field "caution" to one of these values.
const (
	fieldCaution = "caution"

	cautionDuplicate      = "duplicate"
	cautionMaybeDuplicate = "maybe-duplicate"
	cautionNewTopic       = "new-topic"
	cautionOldMessages    = "old-messages"
	cautionOldTopic       = "old-topic"
	cautionRetention      = "retention"
	cautionKeptTopic      = "kept-topic"
)

// noteSend chooses the notice that is shown after SendMessage or Publish.
func noteSend(form input, outcome operator.SendOutcome) {
	switch outcome {
	case operator.SendStored:
	case operator.SendDropped:
		form.Set(fieldCaution, cautionDuplicate)
	case operator.SendUnknown:
		form.Set(fieldCaution, cautionMaybeDuplicate)
	}
}

// notice returns the text that follows a successful action. The URL only names the action or holds its
// result counts, so that a link cannot inject text into the page.
func notice(action string) (text string, caution bool) {
	if t, ok := parseProgress(action); ok {
		return t.Outcome(), t.Changed == 0 || t.Left() > 0 || t.interrupted
	}

	switch action {
	case cautionDuplicate:
		return "The message was dropped as a duplicate. A message with its deduplication ID was accepted in the last five minutes.", true
	case cautionMaybeDuplicate:
		return "The message was accepted. It was dropped as a duplicate if its deduplication ID was used in the last five minutes.", true
	case cautionOldMessages:
		return "The queue was created on an existing topic. It starts with the topic's old messages, even those that an earlier queue deleted or purged.", true
	case cautionOldTopic:
		return "The queue was created. It starts empty, on a topic that existed already.", false
	case cautionRetention:
		return notice("attributes")
	case cautionKeptTopic:
		return "The queue was deleted. Its topic stays for its Topic API readers.", true
	case cautionNewTopic:
		return "The queue was created with a new topic, because no topic had that name. To read an existing topic, check the name.", true
	}

	return map[string]string{
		"create":     "The queue was created.",
		"delete":     "The queue was deleted.",
		"purge":      "The queue was purged.",
		"send":       "The message was sent.",
		"attributes": "The attributes were saved.",
		"tag":        "The tag was saved.",
		"untag":      "The tag was removed.",
		"redrive":    "The redrive has started.",
		"cancel":     "The redrive was asked to stop.",

		"replay":        "The replay has started.",
		"cancel-replay": "The replay was asked to stop.",

		"create-topic": "The topic was created.",
		"delete-topic": "The topic was deleted.",
		"subscribe":    "The queue is subscribed.",
		"edit":         "The subscription was saved.",
		"unsubscribe":  "The subscription was removed.",
		"publish":      "The message was published.",
		"policy":       "The policy was saved.",
	}[action], false
}

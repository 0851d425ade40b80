package console

import (
	"fmt"
	"strings"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
)

// changeProgress counts the messages that a bulk action has changed and skipped so far. Its String goes
// into a form field or a URL parameter.
type changeProgress struct {
	action operator.Action
	admin.Tally
}

func (t changeProgress) String() string {
	return fmt.Sprint(t.action.Name, " ", t.Changed, t.InFlight, t.NoSource, t.Blocked, t.Unchanged)
}

func parseProgress(text string) (t changeProgress, ok bool) {
	var name string
	if _, err := fmt.Sscan(text, &name, &t.Changed, &t.InFlight, &t.NoSource, &t.Blocked, &t.Unchanged); err != nil {
		return changeProgress{}, false
	}
	t.action, ok = operator.Find(name)
	return t, ok
}

// Summary returns the progress in sentences.
func (t changeProgress) Summary() string {
	sentences := []string{t.action.PastTense + " " + formatMessages(t.Changed) + "."}
	for _, skip := range t.Skips(t.action) {
		sentences = append(sentences, "Skipped "+formatMessages(skip.Count)+": "+skip.Reason+".")
		if skip.Reason == admin.SkipNoSource {
			sentences = append(sentences, "Choose a destination to move such messages.")
		}
	}
	return strings.Join(sentences, " ")
}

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
	// interrupted means that a response was lost. Its changes are missing, or count as Unchanged once they are repeated.
	interrupted bool
}

func (t changeProgress) String() string {
	text := fmt.Sprint(t.action.Name, " ", t.Changed, t.InFlight, t.NoSource, t.Blocked, t.Unchanged)
	if t.interrupted {
		text += " " + fieldInterrupted
	}
	return text
}

func parseProgress(text string) (t changeProgress, ok bool) {
	var name string
	if _, err := fmt.Sscan(text, &name, &t.Changed, &t.InFlight, &t.NoSource, &t.Blocked, &t.Unchanged); err != nil {
		return changeProgress{}, false
	}
	t.interrupted = strings.HasSuffix(text, fieldInterrupted)
	t.action, ok = operator.Find(name)
	return t, ok
}

// Summary returns the progress in sentences.
func (t changeProgress) Summary() string {
	sentences := []string{t.action.PastTense + " " + formatMessages(t.Changed) + "."}
	if t.interrupted {
		sentences[0] = t.action.PastTense + " at least " + formatMessages(t.Changed) + "."
	}
	if t.interrupted && t.Unchanged > 0 {
		sentences = append(sentences, "An interrupted request, or somebody else, had already changed "+formatCount(t.Unchanged)+" more.")
		t.Unchanged = 0
	}
	for _, skip := range t.Skips(t.action) {
		sentences = append(sentences, "Skipped "+formatMessages(skip.Count)+": "+skip.Reason+".")
		if skip.Reason == admin.SkipNoSource {
			sentences = append(sentences, "Choose a destination to move such messages.")
		}
	}
	return strings.Join(sentences, " ")
}

// Progress summarizes the unfinished bulk action of the posted form, or returns "".
func (p *page) Progress() string {
	if done, begun := parseProgress(p.form.Get(fieldProgress)); begun {
		return done.Summary()
	}
	return ""
}

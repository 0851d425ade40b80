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
	// interrupted means that a request has an unknown outcome. Its changes are missing, or count as skipped once they are repeated.
	interrupted bool
	Total       int64 // the confirmed messages; 0 if unknown
}

func (t changeProgress) String() string {
	text := fmt.Sprint(t.action.Name, " ", t.Changed, t.InFlight, t.NoSource, t.Blocked, t.Unchanged, t.Total)
	if t.interrupted {
		text += " " + fieldInterrupted
	}
	return text
}

func parseProgress(text string) (t changeProgress, ok bool) {
	var name string
	read, _ := fmt.Sscan(text, &name, &t.Changed, &t.InFlight, &t.NoSource, &t.Blocked, &t.Unchanged, &t.Total)
	t.interrupted = strings.HasSuffix(text, fieldInterrupted)
	t.action, ok = operator.Find(name)
	return t, ok && read >= 6 // The total is optional.
}

func (t changeProgress) Handled() int64 {
	return t.Changed + t.InFlight + t.NoSource + t.Blocked + t.Unchanged
}

func (t changeProgress) Left() int64 { return t.Total - t.Handled() }

// Outcome returns the Summary of a change that has ended.
func (t changeProgress) Outcome() string {
	switch {
	case t.Left() <= 0:
		return t.Summary()
	case t.interrupted:
		return strings.TrimSpace(t.Summary() + " The outcome of a request is unknown, so up to " + formatMessages(t.Left()) + " may be left. Search again to find out.")
	}
	return t.Summary() + " The change was stopped with " + formatMessages(t.Left()) + " left."
}

// Summary returns the progress in sentences.
func (t changeProgress) Summary() string {
	changed := formatMessages(t.Changed)
	if t.Left() > 0 {
		changed = formatCount(t.Changed) + " of " + formatMessages(t.Total)
	}
	if t.interrupted {
		changed = "at least " + changed
	}
	sentences := []string{t.action.PastTense + " " + changed + "."}
	if t.interrupted && t.Changed == 0 {
		sentences = nil
	}
	if t.interrupted && t.Unchanged > 0 {
		sentences = append(sentences, "An interrupted request, or somebody else, had already changed "+formatMessages(t.Unchanged)+".")
		t.Unchanged = 0
	}
	if moving := t.InFlight + t.Blocked; t.interrupted && t.action.Moves && moving > 0 { // A message is in flight until its move ends.
		sentences = append(sentences, "An interrupted request may still be moving "+formatMessages(moving)+". Search again to see whether any are left.")
		t.InFlight, t.Blocked = 0, 0
	}
	for _, skip := range t.Skips(t.action) {
		sentences = append(sentences, "Skipped "+formatMessages(skip.Count)+": "+skip.Reason+".")
		if skip.Reason == admin.SkipNoSource {
			sentences = append(sentences, "Choose a destination to move such messages.")
		}
	}
	return strings.Join(sentences, " ")
}

// Progress returns the unfinished bulk action of the posted form, or nil.
func (p *page) Progress() *changeProgress {
	if done, begun := parseProgress(p.form.Get(fieldProgress)); begun {
		return &done
	}
	return nil
}

package console

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
)

// These form fields carry the progress of a bulk action from one request to the next, as does the page token in "after".
const (
	fieldProgress      = "tally"
	fieldPositions     = "positions" // tokens of the remaining message positions, separated by spaces
	fieldSkippedGroups = "skipped_groups"
	fieldRepeated      = "repeated"    // messages that a failed batch had already changed
	fieldInterrupted   = "interrupted" // forms.js has got no response to a request
	fieldStop          = "stop"
)

// errUnfinished is returned by an action that needs another request to finish. The page posts its form again.
var errUnfinished = errors.New("the change is unfinished")

// buttonActions returns the actions in the order of their buttons. The destructive ones come last.
func buttonActions() []operator.Action {
	harmless := slices.DeleteFunc(operator.Actions(), func(a operator.Action) bool { return a.Destructive })
	return append(harmless, slices.DeleteFunc(operator.Actions(), func(a operator.Action) bool { return !a.Destructive })...)
}

// changeMessages applies a bulk action, such as delete, to the messages that the user has confirmed. If that takes more
// than one HTTP request, it saves its progress in the form and returns errUnfinished.
func (c *Console) changeMessages(r *http.Request, form input) (string, error) {
	done, continued := parseProgress(form.Get(fieldProgress))
	done.interrupted = done.interrupted || form.Has(fieldInterrupted)
	if continued {
		form.Set(fieldProgress, done.String())
	}
	if form.Has(fieldStop) {
		return backLink(r), nil
	}

	query, err := c.parseQuery(r)
	if err != nil {
		return "", err
	}
	action, known := operator.Find(r.PathValue("change"))
	if !known {
		return "", errNoPage
	}

	to := c.queueField(r, form, "to", false)
	if err := form.err(); err != nil {
		return "", err
	}

	query.PageToken = form.Get("after")
	change := &admin.Change{
		Walk:          admin.Walk{Query: query},
		Action:        action.Name,
		To:            to,
		Positions:     strings.Fields(strings.Join(form.Values[fieldPositions], " ")),
		SkippedGroups: form.Get(fieldSkippedGroups),
		Tally:         done.Tally,
	}
	if len(change.Positions) == 0 {
		return "", invalid("No message was confirmed, so nothing was changed. Check the count, and confirm again.")
	}

	if done.Total == 0 {
		done.Total = done.Handled()
		for _, token := range change.Positions {
			confirmed, _ := operator.ParsePositions(token) // The change reports a damaged token.
			done.Total += int64(len(confirmed.List))
		}
	}

	repeated, _ := strconv.ParseInt(form.Get(fieldRepeated), 10, 64) // Usually absent, which means 0.
	change.Tally.Unchanged -= repeated                               // A retry counts already changed messages as unchanged.
	form.Del(fieldRepeated)

	send := func(edit admin.Edit) (*admin.EditResult, error) {
		result, err := c.opts.Gateway.EditMessages(r.Context(), queueName(r), edit)
		record := c.event(r, "", queueName(r))
		edit.Audit(&record, result, err)
		c.opts.Audit.Record(record)
		return result, err
	}

	current := step{began: time.Now(), first: !continued}
	for result, err := range change.Pages(send) {
		if err != nil && result != nil {
			form.Set(fieldRepeated, strconv.Itoa(result.Changed))
		}
		// If the action fails before it changes anything, the confirmation is shown again, so that the user can
		// choose another destination.
		if err == nil || continued || change.Tally.Changed > 0 || done.interrupted {
			unknown := done.interrupted || errors.Is(err, admin.ErrUnavailable)
			saveProgress(form, changeProgress{action, change.Tally, unknown, done.Total}, change)
		}

		if err != nil {
			return "", err
		}
		if !change.Done && current.isOver(&change.Walk) {
			return "", errUnfinished
		}
	}
	return backLink(r), nil
}

func saveProgress(form input, done changeProgress, change *admin.Change) {
	if change.Done { // The total is too high if it was counted in the middle of a page.
		done.Total = done.Handled()
	}
	form.Set(fieldProgress, done.String())
	form.Set(fieldPositions, strings.Join(change.Positions, " "))
	form.Set(fieldSkippedGroups, change.SkippedGroups)
	form.Set("after", change.Query.PageToken)
}

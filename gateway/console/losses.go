package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
)

// fieldLosses is the form field in which a dialog returns the result of page.Losses that it has shown.
const fieldLosses = "losses"

// Losses returns a token for each thing that a dialog says the SQS action would harm.
func (p *page) Losses(action string) []string {
	losses := []string{fmt.Sprint("queue ", p.incarnation)}
	if action == "PurgeQueue" { // With another period, other messages can be replayed.
		return append(losses, fmt.Sprint("replay ", p.Queue.ReplayPeriod()))
	}
	if p.Deletes != "queue" {
		losses = append(losses, "its consumer")
	}
	if p.Deletes == "topic" || p.Deletes == "" {
		losses = append(losses, "its topic")
	}
	for _, s := range p.Queue.DeadLetter.Subscriptions {
		losses = append(losses, s.Topic+" to "+s.Queue)
	}
	return slices.Concat(losses, p.Queue.DeadLetter.Sources, p.Queue.SNSTopics)
}

// callIfConfirmed runs PurgeQueue or DeleteQueue, unless the action would now harm something that its dialog did not show.
func (c *Console) callIfConfirmed(r *http.Request, form input, action string) error {
	now := new(page)
	loadQueue := c.ofQueue(func(context.Context, *http.Request, *page) error { return nil })
	if err := loadQueue(r.Context(), r, now); err != nil {
		return err
	}

	shown := form.Values[fieldLosses]
	isNew := func(loss string) bool { return !slices.Contains(shown, loss) }
	if shown != nil && slices.ContainsFunc(now.Losses(action), isNew) {
		return invalid("Nothing was deleted, because the queue or its topic has changed " +
			"since this dialog was opened. Read it again before you confirm.")
	}
	return c.call(r, form.confirmed("queue", queueName(r)), action, map[string]any{})
}

package console

import (
	"context"
	"net/http"
	"slices"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/sns/topics"
)

type deadLetters struct {
	// IsTarget means that the queue is or was a dead-letter queue. List is set only for such a queue, and not on automatic
	// refreshes.
	IsTarget     bool
	List         *messageList
	Tasks        []catalog.Task // newest first
	Destinations destinations
	Copies       copyWarnings
	// Unsearched means that the page has not looked for earlier dead letters, because other queues share the topic's read
	// quota.
	Unsearched bool
	// OwnTopic reports that the queue's redrive policy has no effect, because it targets the queue's own topic.
	OwnTopic bool
	// Republished reports that the redrive policy has no effect, because an SNS topic would deliver the
	// dead letters to the queue again.
	Republished bool
}

// Redriving reports whether a redrive is moving messages out of the queue.
func (d deadLetters) Redriving() bool {
	return slices.ContainsFunc(d.Tasks, func(t catalog.Task) bool { return t.Status.Active() })
}

// LastEnded returns the ID of the latest redrive that has ended, or "". When it changes, the page loads its list again.
func (d deadLetters) LastEnded() string {
	for _, t := range d.Tasks {
		if !t.Status.Active() {
			return t.ID
		}
	}
	return ""
}

// Searching reports whether the list is the result of a search. A button that acts on all messages would then seem
// to act only on the matches.
func (d deadLetters) Searching() bool {
	return d.List != nil && (d.List.Invalid != "" || d.List.Query.Selective())
}

func isDeadLetter(m operator.Message) bool { return m.DeadLetterSource != "" }

// holdsDeadLetters reports whether the first page of a queue's messages has a dead letter. It also returns true if the
// page cannot be read, so that the list reports the error.
func (c *Console) holdsDeadLetters(ctx context.Context, r *http.Request) bool {
	page, err := c.messagesOf(ctx, r)(admin.MessageQuery{Limit: operator.MaxMessageLimit, BodyLimit: 1})
	return err != nil || slices.ContainsFunc(page.Messages, isDeadLetter)
}

func (c *Console) deadLettersView(ctx context.Context, r *http.Request, p *page) (err error) {
	p.template = "dead-letters"
	p.Tab = "dead-letters"
	d := deadLetters{Tasks: c.opts.Catalog.MoveTasks(p.Queue.Name)}
	target, _ := c.opts.Catalog.Cached(p.Queue.DeadLetter.Target)
	d.OwnTopic = target.Topic == p.Queue.Topic
	d.Republished = topics.SubscribersIn(c.opts.Catalog).Republishes(p.Queue.DeadLetter.Target, p.Queue.Name)
	d.IsTarget = len(p.Queue.DeadLetter.Sources)+len(p.Queue.DeadLetter.Subscriptions)+len(d.Tasks) > 0
	d.IsTarget = d.IsTarget || isLiveUpdate(r) // Only the page of a target has live updates.
	path, _ := api.SplitName(p.Queue.Name)
	d.Unsearched = !d.IsTarget && r.URL.RawQuery == "" && len(c.opts.Catalog.SNS().Sharing(path)) > 1
	d.IsTarget = d.IsTarget || (!d.Unsearched && c.holdsDeadLetters(ctx, r))
	if d.IsTarget && !isLiveUpdate(r) {
		d.Destinations = c.destinationsOf(p.Queue)
		d.Copies = copyWarnings{Link: copyWarningsLink(p.Queue.Name, operator.Copies{}), Deferred: true}
		d.List, err = c.listMessages(ctx, r, p, "")
	}
	p.Data = d
	return err
}

package console

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
)

// confirmRetention rejects a MessageRetentionPeriod that would lose messages at once, and any change that shortens the
// topic's retention, until the user confirms it. Deleted messages are lost at either period, because they can no longer
// be replayed. The topic's period applies to all of its queues.
func (c *Console) confirmRetention(r *http.Request, form input, q *admin.Queue, set map[string]string) {
	ctx, cancel := context.WithTimeout(r.Context(), actionTimeout*2/3)
	defer cancel()
	entry, _ := c.opts.Catalog.Cached(q.Name) // A deleted queue has no messages to count.

	const unreplayable = "%s can be replayed now, but not with a period of %s."
	var box consent
	ask := func(queue, state string, period time.Duration, consequence string) {
		limit := entry.Restores.ExpiredUpTo(c.opts.Catalog.ServerTime().UnixMilli(), period.Milliseconds())
		query := admin.MessageQuery{State: state}
		if state == operator.StateDeleted {
			query.Until = max(limit, 1)
		}
		isLost := func(_ *admin.MessageList, m *operator.Message) bool {
			return m.Arrived <= limit || (state == "" && !q.FIFO && m.Sent <= limit) // See docs/guarantees.md#expiry.
		}
		const uncounted = "The queue could not be searched in time. Older messages"
		lost := c.countMessages(ctx, queue, query, uncounted, isLost)
		if lost != "" {
			form.ask(box.Field, box, fmt.Sprintf(consequence, lost, formatAge(period.Seconds())))
		}
	}

	field := api.AttrRetention
	lifetime := periodOf(q.Attributes, field)
	if entry.LacksChosenPeriod() { // The queue shows a period, but does not apply it.
		lifetime = entry.Lifetime()
	}
	if period := periodOf(set, field); set[field] != "" && form.problems[field] == "" && period < lifetime {
		box = consent{Field: field, Name: "expire", Label: "Let these messages expire", Value: set[field]}
		ctx, cancel := context.WithTimeout(ctx, viewTimeout)
		defer cancel()
		if age, err := c.opts.Gateway.AgeAbove(ctx, &entry, period); age > 0 || err != nil {
			ask(q.Name, "", period, "%s will expire at once with a period of %s, and cannot be replayed.")
		}
		ask(q.Name, operator.StateDeleted, period, unreplayable)
	}

	if set[api.AttrTopicRetention] != "" {
		field = api.AttrTopicRetention
	}
	if set[field] == "" || form.problems[field] != "" {
		return
	}
	period, _, err := c.opts.Catalog.TopicRetentionAfter(ctx, &entry, set)
	if err != nil {
		form.reject(field, "The topic's retention cannot be checked: %v.", err)
	} else if now := periodOf(q.Attributes, api.AttrTopicRetention); period < now {
		box = consent{Name: "erase", Field: field, Label: "Erase the older messages", Value: set[field]}
		before := formatAge(now.Seconds())
		after := formatAge(period.Seconds())
		form.ask(field, box, fmt.Sprintf("This shortens the topic's retention from %s to %s.", before, after))
		ask(q.Name, operator.StateDeleted, period, unreplayable)
		path, _ := api.SplitName(q.Name)
		for _, other := range c.opts.Catalog.SNS().Sharing(path) {
			if other.Name != q.Name && c.opts.Catalog.Has(other.Name) {
				escaped := strings.ReplaceAll(other.Name, "%", "%%")
				consequence := "The queue " + escaped + " has the same topic. " + unreplayable
				ask(other.Name, operator.StateDeleted, period, consequence)
			}
		}
	}
}

func periodOf(attributes map[string]string, name string) time.Duration {
	return time.Duration(api.QueueInt(attributes, name)) * time.Second
}

// explainRetention adds to the notice of a save why the topic does not have the YdbTopicRetentionSeconds of q.
func (c *Console) explainRetention(ctx context.Context, p *page, q *catalog.Queue) {
	const field = api.AttrTopicRetention
	actual := p.Queue.Attributes[field]
	asked := q.Attributes[field]
	if p.Done != cautionRetention || actual == asked {
		return
	}
	set := map[string]string{field: asked}
	period, reason, _ := c.opts.Catalog.TopicRetentionAfter(ctx, q, set) // 0 after an error
	if period != periodOf(p.Queue.Attributes, field) {
		reason = "the gateway could not shorten it. Its log has the cause"
	}
	p.Caution = true
	p.Notice += fmt.Sprintf(" But %s is %s, and not %s, because %s.", field, actual, asked, reason)
}

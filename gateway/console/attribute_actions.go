package console

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
)

const (
	// fieldExpire is the checkbox that confirms a MessageRetentionPeriod at which messages expire. Its value is that
	// period, which an action puts into fieldExpiring to show the checkbox.
	fieldExpire, fieldExpiring = "expire", "expiring"
	// fieldRaise and fieldRaising do the same for a minimum of partitions that raises the maximum.
	fieldRaise, fieldRaising = "raise", "raising"
	// expiryCountTime limits the count of the messages that would expire.
	expiryCountTime = 3 * time.Second
)

// setAttributes sets only the attributes that the user has edited, so that concurrent changes to the others survive.
func (c *Console) setAttributes(r *http.Request, form input) (string, error) {
	q, err := c.opts.Gateway.DescribeWithoutConsumers(r.Context(), queueName(r))
	if err != nil {
		return "", err
	}

	set := map[string]string{}
	redrive := false
	for _, group := range editableAttributes(q.FIFO) {
		for _, a := range group.Attributes {
			switch stored := a.storedIn(q); {
			case !form.edited(a.Name, stored): // The two parts of a RedrivePolicy are set together, so both must be current.
			case a.Name == fieldDeadLetterQueue, a.Name == fieldMaxReceiveCount:
				redrive = true
			case a.Name == api.AttrKmsReuse && form.text(a.Name)+form.text(api.AttrKmsKey) == "": // It is hidden with its key.
			case a.Name == api.AttrPolicy && form.text(a.Name) != "" && !json.Valid([]byte(form.text(a.Name))):
				form.reject(a.Name, "This is not valid JSON.")
			case a.Kind == "json":
				set[a.Name] = form.text(a.Name)
				_, err := api.CheckQueueAttributes(map[string]string{a.Name: set[a.Name]}, nil, q.FIFO)
				form.check(a.Name, err)
			default:
				set[a.Name] = c.attribute(form, a.Name, q.Attributes)
			}
		}
	}

	if redrive {
		set[api.AttrRedrivePolicy] = c.redrivePolicy(r, form, q.FIFO)
		if form.text(fieldDeadLetterQueue) == "" && q.DeadLetter.Target == "" && form.text(fieldMaxReceiveCount) != "" {
			form.reject(fieldDeadLetterQueue, "%s needs a dead-letter queue.", fieldMaxReceiveCount)
		}
	}
	if set[api.AttrKmsReuse] != "" && form.text(api.AttrKmsKey) == "" {
		form.reject(api.AttrKmsReuse, "This period needs a %s.", api.AttrKmsKey)
	}
	if period := set[api.AttrRetention]; period != "" && form.problems[api.AttrRetention] == "" {
		c.confirmExpiry(r, form, q, period)
	}
	confirmMinimum(form, q, set)

	if err := form.err(); err != nil {
		return "", err
	}
	if len(set) == 0 {
		return "", invalid("No attribute was changed.")
	}
	notePolicy(form, api.Service, set[api.AttrPolicy])
	return "", c.call(r, "SetQueueAttributes", map[string]any{"Attributes": set})
}

// attribute returns the value of a field that is named after a queue attribute. stored is nil for a new queue.
func (c *Console) attribute(form input, name string, stored map[string]string) string {
	lowest, highest, isNumber := api.QueueIntRange(name)
	if !isNumber {
		return form.text(name)
	}
	limit := int64(c.opts.Catalog.Limits().PartitionsPerQueue)
	if limit > 0 && (name == api.AttrMinActivePartitions || name == api.AttrMaxActivePartitions) {
		highest = min(highest, max(limit, api.QueueInt(stored, name))) // A queue may be older than the limit.
	}
	return strconv.FormatInt(form.number(name, lowest, highest), 10)
}

// confirmMinimum rejects a minimum of partitions that would raise the maximum too, until the user confirms it.
func confirmMinimum(form input, q *admin.Queue, set map[string]string) {
	const field = api.AttrMinActivePartitions
	maximum := api.QueueInt(q.Attributes, api.AttrMaxActivePartitions)
	raises := maximum > 0 && api.QueueInt(set, field) > maximum && set[api.AttrMaxActivePartitions] == ""
	if raises && form.problems[field] == "" && form.Get(fieldRaise) != set[field] {
		form.reject(field, "This exceeds the maximum of %s. Partitions never merge, so more partitions cannot be undone.", formatCount(maximum))
		form.Set(fieldRaising, set[field])
	}
}

// redrivePolicy returns the RedrivePolicy that a form describes, or "" for none.
func (c *Console) redrivePolicy(r *http.Request, form input, fifo bool) string {
	target := c.queueField(r, form, fieldDeadLetterQueue, fifo)
	if target == "" {
		return ""
	}
	policy, _ := json.Marshal(map[string]any{ // Strings and numbers can always be encoded.
		"deadLetterTargetArn": c.opts.Gateway.ARN(target),
		"maxReceiveCount":     form.number(fieldMaxReceiveCount, 1, api.MaxReceiveCount),
	})
	return string(policy)
}

// confirmExpiry rejects a shorter MessageRetentionPeriod at which messages expire at once, until the user confirms it.
func (c *Console) confirmExpiry(r *http.Request, form input, q *admin.Queue, period string) {
	seconds, _ := strconv.ParseInt(period, 10, 64) // The form has checked it.
	if seconds >= api.QueueInt(q.Attributes, api.AttrRetention) || form.Get(fieldExpire) == period {
		return
	}

	ctx, cancel := context.WithTimeout(r.Context(), expiryCountTime)
	defer cancel()
	entry, _ := c.opts.Catalog.Cached(q.Name) // A deleted queue has no messages to count.
	var expiring int64
	w := &admin.Walk{Query: admin.MessageQuery{BodyLimit: 1}}
	for page, err := range admin.Pages(w, c.messagesOf(ctx, r)) {
		if err != nil { // The count is then a lower bound.
			break
		}
		for i := range page.Messages {
			born := page.Messages[i].Sent
			if q.FIFO { // The age of a FIFO dead letter counts from its move.
				born = page.Messages[i].Arrived
			}
			if entry.Restores.ExpiresAt(born, seconds*1000) <= page.Time {
				expiring++
			}
		}
	}

	subject := formatMessages(expiring) + " will"
	switch {
	case w.Done && expiring == 0:
		return
	case w.Done:
	case expiring == 0:
		subject = "The queue could not be searched in time. Older messages will"
	default:
		subject = "At least " + subject
	}
	form.reject(api.AttrRetention, "%s expire at once with a period of %s, and cannot be replayed.", subject, formatAge(float64(seconds)))
	form.Set(fieldExpiring, period)
}

package gateway

import (
	"cmp"
	"context"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/internal/operator"
)

// copyShare divides the bounds of a page whose messages are written to a queue, so that the write
// takes about two seconds at the default write speed.
const copyShare = 8

// EditMessages implements admin.Editor.
func (o *Overview) EditMessages(ctx context.Context, name string, e admin.Edit) (*admin.EditResult, error) {
	out := &admin.EditResult{Version: admin.APIVersion, Time: o.opts.Now().UnixMilli()}
	q, err := o.queue(ctx, name)
	if err != nil {
		return nil, err
	}
	action, known := operator.Find(e.Action)
	if !known {
		return nil, invalidQuery("the action is %.64q and must be %s", e.Action, operator.Names())
	}
	if err := o.checkEdit(q, action, &e); err != nil {
		return nil, err
	}
	e.BodyLimit = 1
	var p forward.Peek
	if action.Moves {
		p.Share = copyShare
	}
	page, err := o.peek(ctx, q, &e.MessageQuery, p)
	if err != nil {
		return nil, adminError(err)
	}
	out.Matched = len(page.Entries)
	out.Scanned = page.Scanned
	out.Remaining = page.Remaining
	out.NextPageToken = pageToken(q, &e.MessageQuery, page)

	target := func(m *admin.Message) string { return cmp.Or(e.To, m.DeadLetterSource) }
	var entries []broker.PageEntry
	for i := range page.Entries {
		m := &page.Entries[i].Message
		switch {
		case !action.AppliesTo(m):
			if m.State == admin.MessageInFlight {
				out.InFlight++
			}
		case action.Moves && !o.isTarget(q, target(m)):
			out.NoSource++
		default:
			entries = append(entries, page.Entries[i])
		}
	}
	out.Changed, err = o.broker.Edit(ctx, q, action, entries, target)
	return out, adminError(err)
}

func (o *Overview) checkEdit(q *broker.Queue, action operator.Action, e *admin.Edit) error {
	switch {
	case !e.All && !e.Selective():
		return invalidQuery("the selection is empty; set all to %s every message", action.Name)
	case e.State == admin.MessageDeleted:
		return invalidQuery("deleted messages can only be replayed")
	case action.Moves && e.Newest && q.FIFO:
		return invalidQuery("newest would reverse the order of the message groups")
	case e.To == "":
		return nil
	case !action.Moves:
		return invalidQuery("to applies only to a redrive")
	case e.To == q.Name:
		return invalidQuery("to must name another queue")
	}
	return o.checkTarget(q, e.To)
}

// isTarget reports whether messages can be moved from source to the named queue.
func (o *Overview) isTarget(source *broker.Queue, name string) bool {
	return name != source.Name && o.checkTarget(source, name) == nil
}

// checkTarget checks that a queue can take the messages of another.
func (o *Overview) checkTarget(source *broker.Queue, name string) error {
	switch to, ok := o.broker.Catalog.Look(name); {
	case !ok:
		return invalidQuery("the target queue %.200q does not exist", name)
	case to.FIFO != source.FIFO:
		return invalidQuery("%s and %s must both be FIFO queues or both be standard queues", source.Name, name)
	case to.Changefeed:
		return invalidQuery("%s is a changefeed, which only its table can write to", name)
	}
	return nil
}

package gateway

import (
	"cmp"
	"context"
	"slices"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/internal/broker"
)

// copyShare divides the bounds of a page whose messages are written to a queue, so that the write
// takes about two seconds at the default write speed.
const copyShare = 8

// EditMessages implements admin.Editor.
func (o *Overview) EditMessages(ctx context.Context, name string, e admin.Edit) (*admin.EditResult, error) {
	out := &admin.EditResult{Version: admin.APIVersion, Time: o.opts.Now().UnixMilli()}
	q, err := o.queue(ctx, name)
	if err == nil {
		err = o.checkEdit(q, &e)
	}
	if err != nil {
		return nil, err
	}
	var p forward.Peek
	if e.BodyLimit = 1; e.Action == admin.ActionRedrive {
		p.Share = copyShare
	}
	page, err := o.peek(ctx, q, &e.MessageQuery, p)
	if err != nil {
		return nil, adminError(err)
	}
	out.Matched, out.Scanned, out.Remaining, out.NextPageToken = len(page.Entries), page.Scanned, page.Remaining, pageToken(q, &e.MessageQuery, page)
	target := func(m *admin.Message) string { return cmp.Or(e.To, m.DeadLetterSource) }
	entries := slices.DeleteFunc(page.Entries, func(entry broker.PageEntry) bool {
		switch m := &entry.Message; {
		case m.Moving, m.State == admin.MessageInFlight && e.Action != admin.ActionRelease:
			out.InFlight++
		case e.Action == admin.ActionRedrive && (target(m) == name || o.checkTarget(q, target(m)) != nil):
			out.NoSource++
		default:
			return e.Action == admin.ActionRelease && m.State == admin.MessageVisible
		}
		return true
	})
	out.Changed, err = o.broker.Edit(ctx, q, e.Action, entries, target)
	return out, adminError(err)
}

func (o *Overview) checkEdit(q *broker.Queue, e *admin.Edit) error {
	switch {
	case !slices.Contains([]string{admin.ActionDelete, admin.ActionRedrive, admin.ActionRelease}, e.Action):
		return invalidQuery("the action is %.64q and must be delete, redrive or release", e.Action)
	case !e.All && !e.Selective():
		return invalidQuery("the selection is empty; set all to %s every message", e.Action)
	case e.State == admin.MessageDeleted:
		return invalidQuery("deleted messages can only be replayed")
	case e.Action == admin.ActionRedrive && e.Newest && q.FIFO:
		return invalidQuery("newest would reverse the order of the message groups")
	case e.To == "":
		return nil
	case e.Action != admin.ActionRedrive:
		return invalidQuery("to applies only to a redrive")
	case e.To == q.Name:
		return invalidQuery("to must name another queue")
	}
	return o.checkTarget(q, e.To)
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

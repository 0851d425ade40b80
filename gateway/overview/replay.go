package overview

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
)

// StartReplay implements admin.Editor.
func (o *Overview) StartReplay(ctx context.Context, name string, r admin.ReplayRequest) (*admin.Replay, error) {
	q, err := o.queue(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case !r.All && !r.Selective() && r.Plan == "":
		return nil, invalidQuery("the selection is empty; set all to replay every deleted message")
	}

	query, err := o.replayQuery(&r)
	if err != nil {
		return nil, err
	}
	destination := cmp.Or(r.To, name)
	if err := o.checkTarget(q, destination); err != nil {
		return nil, err
	}
	if to, ok := o.broker.Catalog.Cached(destination); ok {
		destination = to.Name
	}
	t := catalog.Task{ID: o.opts.NewTaskID(), Source: q.Name, Destination: destination, Rate: r.Rate, Plan: r.Plan}

	if r.Plan != "" {
		plan, err := parsePlan(q, &query, "plan", r.Plan)
		if err != nil {
			return nil, err
		}
		t.ToMove = plan.Count
	}
	// Store the query before its limits are changed for the test read below.
	t.Replay = query.Values().Encode()

	// Read one page to check that the query is valid, and that every gateway supports replays.
	query.Limit = 1
	query.BodyLimit = 1
	if _, err = o.peek(ctx, q, &query, forward.Peek{Share: copyShare}); err == nil {
		t, err = o.opts.MoveTasks.Start(ctx, t)
	}
	if err != nil {
		return nil, adminError(err)
	}
	return shownReplay(&t), nil
}

// replayQuery checks a request, and returns its query for the deleted messages that have arrived by now.
func (o *Overview) replayQuery(r *admin.ReplayRequest) (admin.MessageQuery, error) {
	query := r.MessageQuery
	now := o.opts.Now().UnixMilli()
	query.State = operator.StateDeleted
	query.Limit = 0
	query.BodyLimit = 0
	query.PageToken = ""
	query.Until = min(cmp.Or(query.Until, now), now)
	switch {
	case r.State != "" && r.State != operator.StateDeleted:
		return query, invalidQuery("state is %.64q, but only deleted messages can be replayed", r.State)
	case r.Newest:
		return query, invalidQuery("newest does not apply to a replay, which keeps the order of the messages")
	case r.Rate < 0 || r.Rate > admin.MaxReplayRate:
		return query, invalidQuery("rate is %d and must be from 0 to %d", r.Rate, admin.MaxReplayRate)
	case query.Since > query.Until:
		return query, invalidQuery("since is in the future")
	}
	return query, nil
}

// Replays implements admin.Editor.
func (o *Overview) Replays(ctx context.Context, name string) (*admin.ReplayList, error) {
	q, err := o.queue(ctx, name)
	if err != nil {
		return nil, err
	}

	list := &admin.ReplayList{Version: admin.APIVersion, Replays: []admin.Replay{}}
	for _, t := range o.broker.Catalog.Tasks(q.Name) {
		if t.Replay != "" {
			list.Replays = append(list.Replays, *shownReplay(&t))
		}
	}
	return list, nil
}

// CancelReplay implements admin.Editor.
func (o *Overview) CancelReplay(ctx context.Context, name, id string) (*admin.Replay, error) {
	list, err := o.Replays(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, r := range list.Replays {
		if r.ID != id {
			continue
		}
		t, err := o.opts.MoveTasks.Cancel(ctx, name, id)
		if errors.Is(err, catalog.ErrNotFound) {
			return nil, fmt.Errorf("%w: the replay is not running", admin.ErrConflict)
		}
		return shownReplay(&t), adminError(err)
	}
	return nil, invalidQuery("the queue has no replay %.64q", id)
}

func shownReplay(t *catalog.Task) *admin.Replay {
	return &admin.Replay{
		Version: admin.APIVersion, ID: t.ID, Status: string(t.Status), To: t.Destination, Selection: t.Replay,
		Rate: t.Rate, Started: t.Started, Sent: t.Moved, Total: t.ToMove, LastError: t.Reason,
	}
}

package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/movetask"
)

// replayRoundTimeout bounds the search for a batch of a replay, and its write.
const replayRoundTimeout = time.Minute

// StartReplay implements admin.Editor.
func (o *Overview) StartReplay(ctx context.Context, name string, r admin.ReplayRequest) (*admin.Replay, error) {
	q, err := o.queue(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case o.opts.MoveTasks == nil:
		return nil, fmt.Errorf("%w: this server runs no move tasks", admin.ErrConflict)
	case !r.All && !r.Selective():
		return nil, invalidQuery("the selection is empty; set all to replay every deleted message")
	case r.State != "" && r.State != admin.MessageDeleted:
		return nil, invalidQuery("state is %.64q, but only deleted messages can be replayed", r.State)
	case r.Newest:
		return nil, invalidQuery("newest does not apply to a replay, which keeps the order of the messages")
	case r.Rate < 0 || r.Rate > admin.MaxReplayRate:
		return nil, invalidQuery("rate is %d and must be from 0 to %d", r.Rate, admin.MaxReplayRate)
	}
	t := catalog.Task{ID: newRequestID(), Source: name, Destination: cmp.Or(r.To, name), Rate: r.Rate}
	if err := o.checkTarget(q, t.Destination); err != nil {
		return nil, err
	}
	query := r.MessageQuery
	now := o.opts.Now().UnixMilli()
	query.State = admin.MessageDeleted
	query.Limit = 0
	query.BodyLimit = 0
	query.PageToken = ""
	query.Until = min(cmp.Or(query.Until, now), now)
	if query.Since > query.Until {
		return nil, invalidQuery("since is in the future")
	}
	t.Replay = query.Values().Encode()
	// The first page shows that the query is valid, and that every gateway knows replays.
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

// Replays implements admin.Editor.
func (o *Overview) Replays(ctx context.Context, name string) (*admin.ReplayList, error) {
	if _, err := o.queue(ctx, name); err != nil {
		return nil, err
	}
	list := &admin.ReplayList{Version: admin.APIVersion, Replays: []admin.Replay{}}
	for _, t := range o.broker.Catalog.Tasks(name) {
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
		if r.ID != id || o.opts.MoveTasks == nil {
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
		Rate: t.Rate, Started: t.Started, Sent: t.Moved, Trouble: t.Reason,
	}
}

// OpenReplay implements movetask.Replayer.
func (s *Server) OpenReplay(t catalog.Task, resumed bool) movetask.Rounds {
	return &replay{overview: s.Overview(), task: t, resumed: resumed}
}

// replay copies the pages of a query for deleted messages.
type replay struct {
	overview *Overview
	task     catalog.Task
	resumed  bool
	copier   *broker.Copier // nil before the first round
}

func (r *replay) Next(ctx context.Context, most int) (sent int, last bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, replayRoundTimeout)
	defer cancel()
	b := r.overview.broker
	q, err := b.Lookup(ctx, r.task.Source)
	if err != nil {
		return 0, false, err
	}
	to, err := b.Lookup(ctx, r.task.Destination)
	if err != nil {
		return 0, false, err
	}
	if r.copier == nil {
		r.copier = b.NewCopier(&r.task, to, r.resumed)
	}
	values, _ := url.ParseQuery(r.task.Replay) // StartReplay has encoded it.
	query, err := admin.ParseMessageQuery(values, time.Time{})
	if err != nil {
		return 0, false, err
	}
	query.Limit = most
	query.BodyLimit = 1
	query.PageToken = r.task.Cursor
	page, err := r.overview.peek(ctx, q, &query, forward.Peek{Share: copyShare})
	if err == nil {
		sent, err = r.copier.Copy(ctx, page.Entries)
	}
	if broker.IsGone(err) {
		err = consumer.ErrQueueGone
	}
	if err != nil {
		return 0, false, err
	}
	r.task.Cursor = pageToken(q, &query, page)
	return sent, r.task.Cursor == "", nil
}

func (r *replay) Cursor() string { return r.task.Cursor }

func (r *replay) Close() {
	if r.copier != nil {
		r.copier.Close()
	}
}

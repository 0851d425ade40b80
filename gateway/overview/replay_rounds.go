package overview

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/partition"
)

// replayRoundTimeout limits the time for finding and resending one batch of deleted messages.
const replayRoundTimeout = time.Minute

// replay resends the deleted messages that a query finds, page by page. Unless the task already lists the offset ranges
// to resend, a first pass collects them.
type replay struct {
	overview *Overview
	task     catalog.Task
	resumed  bool
	count    *replayCount   // set only while the replay collects the offset ranges to resend
	copier   *broker.Copier // nil before the first copy
}

func (r *replay) Next(ctx context.Context, maxMessages int) (sent int, last bool, err error) {
	ctx, cancel := partition.WithTimeout(ctx, replayRoundTimeout)
	defer cancel()
	b := r.overview.broker
	q, err := b.Lookup(ctx, r.task.Source)
	if err != nil {
		return 0, false, err
	}
	values, _ := url.ParseQuery(r.task.Replay) // Cannot fail: StartReplay encoded the query.
	query, err := admin.ParseMessageQuery(values, time.Time{})
	if err != nil {
		return 0, false, err
	}
	if until, err := time.Parse(time.RFC3339, values.Get("until")); err == nil {
		query.Until = until.UnixMilli() // A stored time is exact, even if it has no fractional seconds.
	}
	query.BodyLimit = 1
	query.PageToken = r.task.Cursor
	if r.task.Plan == "" {
		err = r.countPage(ctx, q, query)
	} else {
		query.Limit = maxMessages
		sent, last, err = r.copyPage(ctx, q, query)
	}
	if broker.IsGone(err) {
		err = consumer.ErrQueueGone
	}
	return sent, last, err
}

// countPage collects the offsets of one page of messages to resend. After the last page, it stores them in the task.
func (r *replay) countPage(ctx context.Context, q *broker.Queue, query admin.MessageQuery) error {
	if r.count == nil {
		r.count = newReplayCount(q, &query)
	}
	query.Limit = operator.MaxMessageLimit
	count := *r.count // A failed page is retried from the same state.
	count.plan = count.plan.Clone()
	if _, err := r.overview.countPage(ctx, q, query, &count); err != nil {
		return err
	}
	r.count = &count
	if r.count.next == "" {
		r.task.Plan = r.count.plan.String()
		r.task.ToMove = r.task.Moved + r.count.plan.Count
		r.count = nil
	}
	return nil
}

func (r *replay) copyPage(ctx context.Context, q *broker.Queue, query admin.MessageQuery) (sent int, last bool, err error) {
	b := r.overview.broker
	to, err := b.Lookup(ctx, r.task.Destination)
	if err != nil {
		return 0, false, err
	}
	if r.copier == nil {
		r.copier = b.NewCopier(&r.task, to, r.resumed)
	}
	page, err := r.plannedPage(ctx, q, query)
	if err != nil {
		return 0, false, err
	}
	sent, err = r.copier.Copy(ctx, page.Entries)
	if err != nil {
		return sent, false, err
	}
	r.task.Moved += int64(sent)
	r.task.Cursor = pageToken(q, &query, page)
	return sent, r.task.Cursor == "", nil
}

// plannedPage returns the query's next page, restricted to the offset ranges that the task is to resend.
func (r *replay) plannedPage(ctx context.Context, q *broker.Queue, query admin.MessageQuery) (*broker.Peeked, error) {
	plan, err := operator.ParseReplayPlan(r.task.Plan)
	if err != nil {
		return nil, fmt.Errorf("reading the plan of the replay: %w", err)
	}
	cursor, err := parsePageToken(q, &query)
	if err != nil {
		return nil, err
	}
	var at operator.Position
	if len(cursor) > 0 {
		at = operator.Position(cursor[0])
	}
	at, ok := plan.Next(at)
	if !ok {
		return new(broker.Peeked), nil
	}
	query.PageToken = pageToken(q, &query, &broker.Peeked{Cursor: []consumer.Position{consumer.Position(at)}})
	page, err := r.overview.peek(ctx, q, &query, forward.Peek{Share: copyShare})
	if err != nil {
		return nil, err
	}
	page.Entries = slices.DeleteFunc(page.Entries, func(e broker.PageEntry) bool { return !plan.Admits(e.Message.Position(), e.MaybeMoved) })
	if len(page.Cursor) > 0 {
		if _, more := plan.Next(operator.Position(page.Cursor[0])); !more {
			page.Cursor = nil
		}
	}
	return page, nil
}

func (r *replay) Cursor() string { return r.task.Cursor }

func (r *replay) Plan() (plan string, total int64) { return r.task.Plan, r.task.ToMove }

func (*replay) WaitsFor() string { return "" }

func (r *replay) Close() {
	if r.copier != nil {
		r.copier.Close()
	}
}

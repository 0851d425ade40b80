package overview

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"strings"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// PreviewReplay implements admin.Peeker.
func (o *Overview) PreviewReplay(ctx context.Context, name string, r admin.ReplayRequest) (*admin.ReplayPreview, error) {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()

	q, err := o.queue(ctx, name)
	if err != nil {
		return nil, err
	}
	query, err := o.replayQuery(&r)
	if err == nil && r.To != "" {
		err = o.checkTarget(q, r.To)
	}
	if err != nil {
		return nil, err
	}

	out := &admin.ReplayPreview{Version: admin.APIVersion, Time: o.opts.Now().UnixMilli(), Sample: []operator.Message{}}
	var count *replayCount
	if r.PageToken == "" {
		count = newReplayCount(q, &query)
		out.Reach, err = o.broker.Reach(ctx, q)
	} else {
		count, err = parseReplayCount(q, &query, r.PageToken)
	}
	if err != nil {
		return nil, adminError(err)
	}

	// Bodies are needed only for the first few messages, which the preview shows as a sample.
	room := max(0, admin.ReplaySampleSize-count.plan.Count)
	query.Limit = cmp.Or(r.Limit, operator.MaxMessageLimit)
	query.BodyLimit = 1
	if room > 0 {
		query.BodyLimit = r.BodyLimit
	}
	page, err := o.countPage(ctx, q, query, count)
	if err != nil {
		return nil, adminError(err)
	}

	for i := range min(len(page.Entries), int(room)) {
		out.Sample = append(out.Sample, page.Entries[i].Message)
	}
	out.Matched = len(page.Entries)
	out.Scanned = page.Scanned
	out.Unreadable = int64(len(page.Unreadable))
	out.Remaining = page.Remaining
	out.NextPageToken = count.token()
	out.Total = count.plan.Count
	out.MinRate = count.risks.MinRate
	out.Warnings = count.risks.Warnings(count.plan, r.Rate)

	out.Plan = count.plan.String()
	return out, nil
}

// replayCount is the state of a paged search that counts the deleted messages to resend, and collects their offsets.
type replayCount struct {
	plan  *operator.ReplayPlan
	risks operator.ReplayRisks
	// finished is the partition being searched, and its committed offset from before the first match there (see ReplayPlan.Add).
	finished operator.Position
	next     string // token of the next page of messages
}

func newReplayCount(q *broker.Queue, query *admin.MessageQuery) *replayCount {
	return &replayCount{
		plan:     &operator.ReplayPlan{Incarnation: q.Incarnation, Since: query.Since, Until: query.Until, Conditions: conditionsOf(*query)},
		finished: operator.Position{Partition: -1},
		next:     query.PageToken,
	}
}

// countPage fetches the next page of messages to resend, adds them to the totals in c, and returns the page.
// After an error, c is invalid.
func (o *Overview) countPage(ctx context.Context, q *broker.Queue, query admin.MessageQuery, c *replayCount) (*broker.Peeked, error) {
	committed, err := o.broker.Committed(ctx, q) // Read before the page, as ReplayPlan.Add requires.
	if err != nil {
		return nil, err
	}
	retainedSince, topicPeriod, err := o.broker.ReplayableSince(ctx, q)
	if err != nil {
		return nil, err
	}
	now := o.opts.Now().UnixMilli()
	query.PageToken = c.next
	page, err := o.peek(ctx, q, &query, forward.Peek{})
	if err != nil {
		return nil, err
	}
	for i := range page.Entries {
		e := &page.Entries[i]
		if id := e.Message.Partition; id != c.finished.Partition {
			c.finished = operator.Position{Partition: id, Offset: committed[id]}
		}
		c.plan.Add(e.Message.Position(), c.finished.Offset)
		until := min(q.Restores.ExpiresAt(e.Message.Arrived, topicPeriod), q.Restores.ExpiresAt(e.Message.Sent, lifetimeOf(q)))
		if e.Message.Arrived < retainedSince {
			until = now
		}
		c.risks.AddExpiry(c.plan.Count, until-now)
		if e.Replayed {
			c.risks.Copies++
		}
		if e.MaybeMoved {
			c.risks.MaybeMoved++
			c.plan.Doubtful = true
		}
	}
	if err := o.clearGaps(ctx, q, query, c.plan); err != nil {
		return nil, err
	}
	c.plan.Compact()
	if err := checkExact(c.plan); err != nil {
		return nil, err
	}
	c.next = pageToken(q, &query, page)
	return page, nil
}

// countFormat encodes a replayCount as a page token. The spaces are then replaced with dots.
const countFormat = "%s %s %d %d %d %d %d %d"

// token returns the token of the preview's next page, or "".
func (c *replayCount) token() string {
	if c.next == "" {
		return ""
	}
	text := fmt.Sprintf(countFormat, c.next, c.plan, c.finished.Partition, c.finished.Offset,
		c.risks.Copies, c.risks.MaybeMoved, c.risks.Expiring, c.risks.MinRate)
	return strings.ReplaceAll(text, " ", ".")
}

// parseReplayCount decodes the page token of a replay's preview, and sets the query's time range to that of the first page.
func parseReplayCount(q *broker.Queue, query *admin.MessageQuery, token string) (*replayCount, error) {
	c := new(replayCount)
	var plan string
	_, err := fmt.Sscanf(strings.ReplaceAll(token, ".", " "), countFormat, &c.next, &plan, &c.finished.Partition, &c.finished.Offset,
		&c.risks.Copies, &c.risks.MaybeMoved, &c.risks.Expiring, &c.risks.MinRate)
	if err != nil {
		return nil, invalidQuery("page_token is %.64q, which is not a page token of a replay's preview", token)
	}
	c.plan, err = parsePlan(q, query, "page_token", plan)
	return c, err
}

// parsePlan decodes the offset ranges that a replay's preview has returned, and checks that the preview was of the same
// query. It sets the query's time range to the preview's, because a relative time such as "2h" would shift with each
// request.
func parsePlan(q *broker.Queue, query *admin.MessageQuery, parameter, token string) (*operator.ReplayPlan, error) {
	plan, err := operator.ParseReplayPlan(token)
	switch {
	case err != nil:
		return nil, invalidQuery("%s is not valid: %v", parameter, err)
	case plan.Incarnation != q.Incarnation:
		return nil, invalidQuery("%s belongs to another queue, or to an earlier queue of this name", parameter)
	case plan.Conditions != conditionsOf(*query):
		return nil, invalidQuery("%s belongs to the preview of another selection", parameter)
	}
	query.Since = plan.Since
	query.Until = plan.Until
	return plan, checkExact(plan)
}

// checkExact rejects a plan whose ranges may cover messages that are still in the queue.
func checkExact(plan *operator.ReplayPlan) error {
	if plan.Unbound > 0 {
		return fmt.Errorf("%w: %w", admin.ErrInvalidQuery, operator.ErrScattered)
	}
	return nil
}

// conditionsOf returns a checksum of what a query selects, apart from its times.
func conditionsOf(query admin.MessageQuery) uint32 {
	values := query.Values()
	for _, name := range []string{"since", "until", "limit", "body_limit", "page_token"} {
		values.Del(name)
	}
	return crc32.ChecksumIEEE([]byte(values.Encode()))
}

package overview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// originsTimeout limits the time spent finding out how old the messages of a redrive or replay are. After a timeout,
// CopyWarnings may name more queues than necessary.
const originsTimeout = 2 * time.Second

// CopyWarnings warns if messages that are redriven or replayed would also reach other consumers of the destination's
// topic. It fails if the queue is unknown or the destination is invalid. On success, the result is never nil.
func (o *Overview) CopyWarnings(ctx context.Context, name string, c operator.Copies) ([]string, error) {
	q, err := o.queue(ctx, name)
	if err != nil {
		return nil, err
	}

	check := o.checkRedrive
	if c.Replay {
		check = o.checkTarget
	}
	if c.To != "" {
		if err := check(q, c.To); err != nil {
			return nil, err
		}
	}

	origins := o.originsOf(ctx, q, c)
	names := slices.Sorted(maps.Keys(origins))
	if c.To != "" && len(origins) > 0 {
		names = []string{c.To}
	}
	mixed := c.To != "" && len(origins) > 1

	found := make([][]string, min(len(names), operator.MaxOrigins))
	var describing sync.WaitGroup
	for i := range found {
		to, exists := o.broker.Catalog.Cached(names[i])
		if exists && check(q, to.Name) == nil { // An invalid destination gets no messages, and so needs no warning.
			describing.Go(func() { found[i] = o.warnOfOthers(ctx, &to, origins[to.Name], mixed) })
		}
	}
	describing.Wait()

	warnings := append([]string{}, slices.Concat(found...)...)
	if len(names) > len(found) {
		warnings = append(warnings, fmt.Sprintf("The messages have more than %d source queues, and only that many were checked for other consumers.", len(found)))
	}
	return warnings, nil
}

// originsOf returns the source queues of the messages to be copied, with lower bounds for their send times.
func (o *Overview) originsOf(ctx context.Context, q *broker.Queue, c operator.Copies) operator.Origins {
	ctx, cancel := context.WithTimeout(ctx, originsTimeout)
	defer cancel()

	switch {
	case c.Replay:
		since := max(c.Since, o.expiredUpTo(q))
		if o.sharesTopic(q.Name) {
			reach, _ := o.broker.Reach(ctx, q) // reach is 0 after a failure.
			since = max(since, reach)
		}
		return operator.Origins{q.Name: since}
	case len(c.Origins) > 0:
		return c.Origins
	}
	return o.originsOfAll(ctx, q)
}

// originsOfAll estimates which queues the messages of a dead-letter queue came from. It reads at most one page of
// messages, and only if that can affect the warnings. Unread messages are assumed to come from any queue whose redrive
// policy targets q.
func (o *Overview) originsOfAll(ctx context.Context, q *broker.Queue) operator.Origins {
	origins := operator.Origins{}
	sources := o.broker.Catalog.Select("", operator.MaxOrigins+1, o.broker.RedrivesTo(q.Name))
	if len(sources) == 0 || slices.ContainsFunc(sources, o.sharesTopic) {
		if o.addFirstPage(ctx, q, origins) {
			return origins
		}
	}

	for _, source := range sources {
		origins.Include(source, o.earliestDeadLetter(q, source))
	}
	if len(origins) == 0 {
		origins.Include("", 0)
	}
	return origins
}

// addFirstPage adds the source queues of the first page of messages to origins. It reports whether that page
// covers the whole queue.
func (o *Overview) addFirstPage(ctx context.Context, q *broker.Queue, origins operator.Origins) bool {
	query := admin.MessageQuery{Limit: operator.MaxMessageLimit, BodyLimit: 1}
	page, err := o.peek(ctx, q, &query, forward.Peek{Share: copyShare})
	if err != nil {
		return false
	}

	for i := range page.Entries {
		origins.Add(&page.Entries[i].Message)
	}
	return len(page.Cursor) == 0
}

// earliestDeadLetter returns a lower bound on the send time of the source queue's dead letters in q, based on the
// retention periods and the age of the source's topic. If that topic was recreated, older dead letters may exist. They
// are at the head of q, where addFirstPage finds them.
func (o *Overview) earliestDeadLetter(q *broker.Queue, source string) int64 {
	from, _ := o.broker.Catalog.Cached(source)
	earliest := o.expiredUpTo(q)
	if q.FIFO { // In a FIFO queue, dead-lettering restarts a message's retention period.
		earliest -= from.Lifetime().Milliseconds()
	}

	var topicCreated int64
	_, _ = fmt.Sscanf(from.TopicCreated, "%d/", &topicCreated) // A ydb.TopicID is empty, or begins with the creation time.
	return max(earliest, topicCreated)
}

// sharesTopic reports whether another queue or an SNS topic uses the same YDB topic as the named queue.
func (o *Overview) sharesTopic(name string) bool {
	path, _ := api.SplitName(name)
	return len(o.broker.Catalog.SNS().Sharing(path)) > 1
}

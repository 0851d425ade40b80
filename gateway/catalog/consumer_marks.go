package catalog

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// A consumer is either a queue's or a Topic API reader's. A gateway tells them apart by the catalog, and a reader by a mark
// on the consumer. A consumer that a gateway adds has that mark at once. This file marks the others: those that were
// added in YDB, and those of releases up to 0.20.

// errFutureStart means that a consumer's start time cannot be replaced by offsets yet.
var errFutureStart = errors.New("its start time (read_from) lies in the future")

// IsReader reports whether a consumer of the topic at an absolute path belongs to a Topic API reader, and not to a queue,
// an SNS topic or YDB itself. It does no I/O.
func (c *Catalog) IsReader(topic string, consumer *Ydb_Topic.Consumer) bool {
	name := consumer.GetName()
	hasMark := ydb.AddedByReader(consumer)
	isDefault := name == c.names.Consumer && !hasMark
	if isDefault || name == ydb.CompactionConsumer || ydb.IsQueueConsumer(consumer) || ydb.Shared(consumer) {
		return false
	}

	// An earlier release may have left an unclaimed entry on a reader's consumer; see migrate_looked_up.go.
	return !slices.ContainsFunc(c.log.EntriesOn(topic), func(e replica.Entry) bool {
		return e.Consumer == name && !e.IsReplacedBy(consumer) && (e.Claimed || !hasMark)
	})
}

// IsReplacedBy returns a function that reports whether a consumer with the name of that of q is a reader's instead. The
// function does no I/O. It uses the current entry, because a queue can be loaded before its Origin is stored. Until a scan
// has done that, only a reader's mark of release 0.22 lets the queue use the consumer.
func (c *Catalog) IsReplacedBy(q *Queue) func(*Ydb_Topic.Consumer) bool {
	name := q.Name
	return func(consumer *Ydb_Topic.Consumer) bool {
		if !ydb.AddedByReader(consumer) {
			return false
		}
		e, found := c.log.Entry(name)
		awaitsOrigin := e.Origin == "" && !ydb.HasTimedReaderMark(consumer)
		return !found || awaitsOrigin || e.IsReplacedBy(consumer)
	}
}

// markConsumer marks the consumer of e on the topic t. After a failure, the periodic check tries again.
func (w *retentionWatch) markConsumer(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) {
	consumer := ydb.ConsumerOf(t, e.Consumer)
	if ydb.IsQueueConsumer(consumer) || e.IsReplacedBy(consumer) {
		return
	}

	var err error
	readFrom := ydb.ReadFrom(consumer)
	if !readFrom.IsZero() { // The mark replaces the start time.
		err = w.commitHidden(ctx, &e.Queue)
	}
	if errors.Is(err, errFutureStart) || errors.Is(err, ErrConnected) || (err == nil && !w.beginMark(&e.Queue)) {
		w.retrySoon(&e.Queue)
		return
	}

	if err == nil {
		err = w.server.Change(ctx, e.Topic, func(t *Ydb_Topic.DescribeTopicResult) (*Ydb_Topic.AlterTopicRequest, error) {
			now := ydb.ConsumerOf(t, e.Consumer)
			if !e.IsOn(t) || ydb.IsQueueConsumer(now) || !ydb.ReadFrom(now).Equal(readFrom) {
				return nil, nil
			}
			return alterConsumer(e.Topic, ydb.MarkQueue(e.Consumer)), nil
		})
	}
	if err != nil && !gone(err) {
		w.retrySoon(&e.Queue)
		w.logger.LogAttrs(ctx, slog.LevelWarn, "cannot mark a consumer as a queue's, so a Topic API reader that is given its name can take the queue's messages",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
}

// commitHidden commits the messages that the start time of q's consumer hides, so that they stay hidden without it. It
// returns errFutureStart, or ErrConnected if it would have to move a consumer that is being read with.
func (c *Catalog) commitHidden(ctx context.Context, q *Queue) error {
	d, err := c.DescribeConsumer(ctx, q, q.Consumer)
	if err != nil || d.ReadFrom.IsZero() {
		return err
	}
	if d.ReadFrom.After(c.ServerTime()) {
		return errFutureStart
	}

	next, err := c.opts.NextOffsets(ctx, q, d)
	hidesMessages := func(p ydb.Partition) bool { return next[p.ID] > p.FirstUncommitted() }
	if err != nil || !slices.ContainsFunc(d.Partitions, hidesMessages) {
		return err
	}
	if slices.ContainsFunc(d.Partitions, func(p ydb.Partition) bool { return p.Reader != "" }) {
		return ErrConnected
	}
	return (&Readers{Queue: *q, catalog: c}).Move(ctx, q.Consumer, d, next, next)
}

// unmark returns the consumer of a queue that is being deleted to its readers.
func (d *deleter) unmark(ctx context.Context, e *replica.Entry) error {
	err := d.server.Change(ctx, e.Topic, func(t *Ydb_Topic.DescribeTopicResult) (*Ydb_Topic.AlterTopicRequest, error) {
		if !e.IsOn(t) || !ydb.HasQueueMark(ydb.ConsumerOf(t, e.Consumer)) {
			return nil, nil
		}
		return alterConsumer(e.Topic, ydb.ClearReadFrom(e.Consumer)), nil
	})
	return asUnavailable(err)
}

// alterConsumer returns the request that makes one change to a consumer of the topic at an absolute path.
func alterConsumer(topic string, change *Ydb_Topic.AlterConsumer) *Ydb_Topic.AlterTopicRequest {
	return &Ydb_Topic.AlterTopicRequest{Path: topic, AlterConsumers: []*Ydb_Topic.AlterConsumer{change}}
}

// beginMark reports whether the backoff allows marking the consumer now, and if so extends the backoff.
func (w *retentionWatch) beginMark(q *Queue) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.of(q).marks.begin()
}

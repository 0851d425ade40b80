package catalog

import (
	"context"
	"log/slog"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// A consumer is either a queue's or a Topic API reader's. A gateway tells them apart by the catalog, and a reader by a mark
// on the consumer. A consumer that a gateway adds has that mark at once. This file marks the others once their queue is
// in use: those that were added in YDB, and those of releases up to 0.20.

// IsReader reports whether a consumer of the topic at an absolute path belongs to a Topic API reader, and not to a queue,
// an SNS topic or YDB itself. That includes the consumer of a discovered, unused queue. The result is false after an
// error.
func (c *Catalog) IsReader(ctx context.Context, topic string, consumer *Ydb_Topic.Consumer) (bool, error) {
	name := consumer.GetName()
	if name == c.names.Consumer || name == ydb.CompactionConsumer || ydb.IsQueueConsumer(consumer) || ydb.Shared(consumer) {
		return false, nil
	}
	for _, e := range c.log.EntriesOn(topic) {
		if e.Consumer == name {
			return c.ownership.checkOnlyFound(ctx, &e.Queue)
		}
	}
	return true, nil
}

// ErrReadersConsumer rejects an operator's change that would load a queue, and so take its consumer from a reader.
var ErrReadersConsumer = api.Errorf(api.UnsupportedOperation,
	"The queue's consumer was only looked up, so it may belong to a Topic API reader, which this change would stop. "+
		"To move a reader past messages, run 'sqsgate readers skip' or 'sqsgate readers seek'. "+
		"To make a queue of the consumer instead, set the queue's MessageRetentionPeriod.")

// CheckChangeable returns ErrReadersConsumer if q is a discovered, unused queue with a non-default consumer, and
// ErrUnavailable if that cannot be checked.
func (c *Catalog) CheckChangeable(ctx context.Context, q *Queue) error {
	isReaders, err := c.deleter.keepsConsumer(ctx, q)
	if isReaders {
		return ErrReadersConsumer
	}
	return err
}

// NoteTaken records that a queue is in use, because it has been loaded or has got a MessageRetentionPeriod. Its consumer is
// then marked in the background. topic is an absolute path. NoteTaken does no I/O.
func (c *Catalog) NoteTaken(topic, consumer string) {
	if ydb.IsQueueConsumerName(consumer) {
		return
	}
	for _, e := range c.log.EntriesOn(topic) {
		if e.Consumer == consumer {
			c.watch.checkNow(&e.Queue)
		}
	}
}

// markConsumer marks the consumer of e on the topic t, if the queue is in use.
func (w *retentionWatch) markConsumer(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) {
	if !w.lacksMark(e, t) {
		return
	}
	onlyFound, err := w.ownership.checkOnlyFound(ctx, &e.Queue)
	if err != nil {
		w.retrySoon(&e.Queue)
		return
	}
	if onlyFound || !w.beginMark(&e.Queue) {
		return
	}

	own, _ := w.retainer.needOf(e) // The attributes were valid when they were recorded.
	err = w.retainer.alterRetention(ctx, e, own, func(p retentionPlan) *Ydb_Topic.AlterTopicRequest {
		if !w.lacksMark(e, p.topic) {
			return nil
		}
		return &Ydb_Topic.AlterTopicRequest{Path: e.Topic, AlterConsumers: []*Ydb_Topic.AlterConsumer{ydb.MarkQueue(e.Consumer)}}
	})
	if err != nil && !gone(err) {
		w.retrySoon(&e.Queue)
		w.logger.LogAttrs(ctx, slog.LevelWarn, "cannot mark a consumer as a queue's, so a Topic API reader that is given its name can take the queue's messages",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
}

// lacksMark reports whether the consumer of e on the topic t has no mark, and can take one. The mark replaces read_from,
// so it waits until the messages which that setting skips have expired anyway.
func (w *retentionWatch) lacksMark(e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) bool {
	consumer := ydb.ConsumerOf(t, e.Consumer)
	skipsMessages := w.clock.Server().Sub(ydb.ReadFrom(consumer)) <= replica.RetentionOf(e.Attributes)
	return consumer != nil && !ydb.IsQueueConsumer(consumer) && !skipsMessages
}

// beginMark reports whether the backoff allows marking the consumer now, and if so extends the backoff.
func (w *retentionWatch) beginMark(q *Queue) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.of(q).marks.begin()
}

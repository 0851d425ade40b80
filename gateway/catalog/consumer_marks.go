package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// A consumer is either a queue's or a Topic API reader's. A gateway tells them apart by the catalog, and a reader by a mark
// on the consumer. A consumer that a gateway adds has that mark at once. This file marks the others once their queue is
// in use: those that were added in YDB, and those of releases up to 0.20.

// IsReader reports whether a consumer of the topic at an absolute path belongs to a Topic API reader, and not to a queue,
// an SNS topic or YDB itself. That includes the consumer of a discovered, unused queue that nobody has claimed. The
// result is false after an error.
func (c *Catalog) IsReader(ctx context.Context, topic string, consumer *Ydb_Topic.Consumer) (bool, error) {
	name := consumer.GetName()
	if name == c.names.Consumer || name == ydb.CompactionConsumer || ydb.IsQueueConsumer(consumer) || ydb.Shared(consumer) {
		return false, nil
	}
	for _, e := range c.log.EntriesOn(topic) {
		if e.Consumer == name {
			if e.Claimed {
				return false, nil
			}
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

// CheckChangeable returns ErrReadersConsumer if q is a discovered, unused queue with a non-default consumer that nobody
// has claimed, and ErrUnavailable if that cannot be checked.
func (c *Catalog) CheckChangeable(ctx context.Context, q *Queue) error {
	if e, _ := c.log.Entry(q.Name); e.Claimed {
		return nil
	}
	isReaders, err := c.deleter.keepsConsumer(ctx, q)
	if isReaders {
		return ErrReadersConsumer
	}
	return err
}

// Claim records that CreateQueue or a declaration has named the existing queue q, whose consumer is therefore no reader's.
func (c *Catalog) Claim(ctx context.Context, q *Queue) error {
	if err := c.CheckChangeable(ctx, q); !errors.Is(err, ErrReadersConsumer) {
		return err
	}
	o, err := c.log.Append(ctx, replica.Record{Op: replica.OpSet, Name: q.Name, Incarnation: q.Incarnation, Claimed: true})
	if err != nil {
		return fmt.Errorf("claiming the consumer of queue %s: %w", q.Name, err)
	}
	if o.Verdict == replica.Applied { // A mark in the background could land after the client's DeleteQueue, and stay.
		c.watch.makeDue(q)
		c.watch.keepUnread(ctx, &o.Entry, keepCheckWait)
	}
	return nil
}

// unmark returns the consumer of a claimed queue that is deleted unused to its readers.
func (d *deleter) unmark(ctx context.Context, e *replica.Entry) error {
	if !e.Claimed {
		return nil
	}
	t, err := d.server.Describe(ctx, e.Topic)
	if err == nil && ydb.IsQueueConsumer(ydb.ConsumerOf(t, e.Consumer)) {
		_, err = d.server.Alter(ctx, &Ydb_Topic.AlterTopicRequest{Path: e.Topic, AlterConsumers: []*Ydb_Topic.AlterConsumer{ydb.UnmarkQueue(e.Consumer)}})
	}
	return asUnavailable(err)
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

// markConsumer marks the consumer of e on the topic t, if the queue is in use or claimed.
func (w *retentionWatch) markConsumer(ctx context.Context, e *replica.Entry, t *Ydb_Topic.DescribeTopicResult) {
	consumer := ydb.ConsumerOf(t, e.Consumer)
	if ydb.IsQueueConsumer(consumer) {
		return
	}
	onlyFound, err := w.ownership.checkOnlyFound(ctx, &e.Queue)
	if err != nil {
		w.retrySoon(&e.Queue)
		return
	}
	if onlyFound && !e.Claimed {
		return
	}

	// The mark replaces read_from, so it waits until the messages which that setting hides are expired or committed.
	readFrom := ydb.ReadFrom(consumer)
	expired := !onlyFound && w.clock.Server().Sub(readFrom) > replica.RetentionOf(e.Attributes)
	if !readFrom.IsZero() && !expired && !w.hasPassed(ctx, e, readFrom) {
		w.retrySoon(&e.Queue)
		return
	}
	if !w.beginMark(&e.Queue) {
		return
	}

	own, _ := w.retainer.needOf(e) // The attributes were valid when they were recorded.
	err = w.retainer.alterRetention(ctx, e, own, func(p retentionPlan) *Ydb_Topic.AlterTopicRequest {
		now := ydb.ConsumerOf(p.topic, e.Consumer)
		if now == nil || ydb.IsQueueConsumer(now) || !ydb.ReadFrom(now).Equal(readFrom) {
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

// hasPassed reports whether the consumer of e is known to have committed all messages that precede its read_from. It
// compares the commits with the first end offsets that it has seen after that time, and so reads no message.
func (w *retentionWatch) hasPassed(ctx context.Context, e *replica.Entry, readFrom time.Time) bool {
	if !readFrom.Before(w.clock.Server()) {
		return false
	}
	d, err := w.server.DescribePartitions(ctx, ydb.DescribeRequest{Path: e.Topic, Consumer: e.Consumer})
	if err != nil || d.Topic == nil {
		return false
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	watched := w.of(&e.Queue)
	if !watched.readFrom.Equal(readFrom) {
		watched.readFrom = readFrom
		watched.ends = partitionEnds(d)
	}
	return !slices.ContainsFunc(d.Partitions, func(p ydb.Partition) bool { return max(p.Committed, p.Start) < watched.ends[p.ID] })
}

// beginMark reports whether the backoff allows marking the consumer now, and if so extends the backoff.
func (w *retentionWatch) beginMark(q *Queue) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.of(q).marks.begin()
}

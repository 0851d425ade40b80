package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// Readers gives an operator access to the Topic API readers of one topic. It is a snapshot for one request.
type Readers struct {
	// Queue is the queue whose topic this is. For a deleted queue, it only identifies the topic.
	Queue Queue
	// Names holds the readers' consumers, sorted. See Catalog.IsReader.
	Names []string

	catalog *Catalog
	topic   *Ydb_Topic.DescribeTopicResult
}

// Readers returns the readers of a queue's topic. The queue may have been deleted, if a gateway has created the topic.
// name can also be the topic's absolute path. The call neither registers a queue nor adds a consumer. It returns the errors of Get.
func (c *Catalog) Readers(ctx context.Context, name string) (*Readers, error) {
	canonical, topic, consumer, err := c.names.Parse(strings.TrimPrefix(name, c.names.Root+"/"))
	if err != nil {
		return nil, ErrNotFound
	}
	t, err := c.server.Describe(ctx, topic)
	if err != nil {
		return nil, asUnavailable(err)
	}

	// Another gateway may have just made a queue of one of the consumers.
	if err := c.log.SharedCatchUp(ctx); err != nil {
		return nil, err
	}
	q, found := c.Cached(canonical)
	if !found {
		q = Queue{Name: canonical, Topic: topic, Consumer: consumer, TopicCreated: ydb.TopicID(t.GetSelf())}
		q.FIFO = api.IsFIFOName(canonical)
		q.IDSalt, found = c.log.KnownSalt(topic, q.TopicCreated)
	}
	if !found || checkTopic(&q, t) != nil {
		return nil, ErrNotFound
	}

	return &Readers{Queue: q, Names: c.readerNames(topic, t), catalog: c, topic: t}, nil
}

// readerNames returns the sorted names of the readers of t, whose absolute path is topic.
func (c *Catalog) readerNames(topic string, t *Ydb_Topic.DescribeTopicResult) (names []string) {
	for _, consumer := range t.GetConsumers() {
		if c.IsReader(topic, consumer) {
			names = append(names, consumer.GetName())
		}
	}
	slices.Sort(names)
	return names
}

// HasConsumer reports whether the topic has a consumer of this name, which need not be a reader's.
func (r *Readers) HasConsumer(name string) bool { return ydb.ConsumerOf(r.topic, name) != nil }

// KeepsTopic reports whether the topic stays only for this reader, so that Drop drops the topic too.
func (r *Readers) KeepsTopic(reader string) bool {
	log := r.catalog.log
	salt, known := log.KnownSalt(r.Queue.Topic, r.Queue.TopicCreated)
	own := known && ownsTopic(&replica.Entry{IDSalt: salt}, r.topic)

	isAnother := func(c *Ydb_Topic.Consumer) bool { return c.GetName() != reader }
	hasConsumer := slices.ContainsFunc(r.topic.GetConsumers(), isAnother)
	hasQueue := slices.ContainsFunc(log.EntriesOn(r.Queue.Topic), func(e replica.Entry) bool { return e.Consumer != reader })
	mayReturn := func(f replica.Orphan) bool { return f.Topic == r.Queue.Topic && f.Restore }
	mayGetQueue := slices.ContainsFunc(log.Orphans(), mayReturn)

	// The topic's drop is announced under the name that the reader would have as a queue.
	return own && !hasConsumer && !hasQueue && !mayGetQueue && replica.ValidPart(reader)
}

// Drop removes the consumer of one of r.Names, and reports whether the topic is gone too.
func (r *Readers) Drop(ctx context.Context, reader string) (topicDropped bool, err error) {
	c := r.catalog
	name := c.names.Name(r.Queue.Topic)
	if reader != c.names.Consumer {
		name += "@" + reader
	}
	if e, found := c.log.Entry(name); found { // That queue has lost its consumer, or comes from a mere lookup.
		if _, err := c.deleter.unlist(ctx, e); err != nil && !errors.Is(err, ErrNotFound) {
			return false, err
		}
	}

	// Readers that are dropped at the same time still see each other, so the topic is checked again afterwards.
	if !r.KeepsTopic(reader) {
		req := &Ydb_Topic.AlterTopicRequest{Path: r.Queue.Topic, DropConsumers: []string{reader}}
		r.topic, err = c.server.Alter(ctx, req)
		if ydb.Missing(err) { // An earlier attempt has lost its response.
			r.topic, err = c.server.Describe(ctx, r.Queue.Topic)
		}
	}
	if err == nil && r.KeepsTopic(reader) {
		r.topic, err = r.dropTopic(ctx, name, reader)
	}
	if err == nil && r.HasConsumer(reader) {
		err = unavailable(fmt.Errorf("the consumer %s has not been dropped yet", reader))
	}
	return err == nil && r.topic == nil, err
}

// dropTopic drops the topic as the deletion of the named queue would, and describes what is left.
func (r *Readers) dropTopic(ctx context.Context, name, reader string) (*Ydb_Topic.DescribeTopicResult, error) {
	e := replica.Entry{
		Name: name, Topic: r.Queue.Topic, TopicCreated: r.Queue.TopicCreated, IDSalt: r.Queue.IDSalt,
		Consumer: reader, Origin: replica.Abandoned,
	}
	err := r.catalog.deleter.discard(ctx, e, e.TopicCreated, false)
	if ydb.DiskFull(err) { // The drop cannot be announced, but neither can a new queue be created on the topic.
		err = r.catalog.deleter.dropData(ctx, e, time.Now().Add(dropTime))
	}
	if err != nil {
		return nil, fmt.Errorf("%w; if the database is full, run 'ydb topic drop %s'", err, e.Topic)
	}
	return r.catalog.server.Describe(ctx, e.Topic)
}

// deleteAndNoteKeepers is deleter.deleteResolved, but also logs the readers for which a gateway's topic stays.
func (c *Catalog) deleteAndNoteKeepers(ctx context.Context, e replica.Entry, last *ydb.Description, sparesTopic bool) (Queue, error) {
	q, err := c.deleter.deleteResolved(ctx, e, last, sparesTopic)
	if err != nil {
		c.watch.makeDue(&e.Queue) // The queue may have lost its consumer, or that consumer's mark.
		return q, err
	}
	if !ownsTopic(&e, last.Topic) {
		return q, nil
	}

	if names := c.readerNames(e.Topic, last.Topic); len(names) > 0 {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "the topic of a deleted queue stays for its Topic API readers",
			slog.String("queue", e.Name), slog.String("topic", e.Topic), slog.Any("readers", names),
			slog.String("remedy", fmt.Sprintf("run 'sqsgate readers drop %s READER' for each reader that is no longer needed", e.Name)))
	}
	return q, nil
}

package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/partition/meter/prom"
)

// The components call each other in a cycle. For example, the catalog has the consumer create journals, and the consumer
// looks queues up in the catalog. So each component gets methods of the Broker as its callbacks, and those find the
// components that were created later. No callback runs before Catalog.Run or the first operation.

// createComponents creates the catalog, the Homes, the pool, the consumer and the SNS topics, in that order.
func (b *Broker) createComponents() (err error) {
	o := &b.opts
	if b.Catalog, err = catalog.New(b.catalogOptions()); err != nil {
		return fmt.Errorf("catalog: %w", err)
	}
	if b.Homes, err = o.Join(b.Catalog.Admitted()); err != nil {
		return err
	}

	// The pool and the consumer both read topics, and share one bound on the reads in flight.
	client := ydb.ShareReadBound(o.Conn.Topics(), ydb.NewReadBound(o.Consumer.BodyCacheBytes, o.Consumer.ReadQuota))
	if b.Pool, err = partition.New(b.poolOptions(client)); err != nil {
		return fmt.Errorf("writers: %w", err)
	}
	if b.Consumer, err = consumer.New(b.consumerOptions(client)); err != nil {
		return errors.Join(fmt.Errorf("consumer: %w", err), b.Pool.Close(context.Background()))
	}

	b.Topics = topics.New(topics.Options{
		Catalog: b.Catalog, Consumer: b.Consumer, Pool: b.Pool, Homes: b.Homes, Clock: b.Clock,
		Database: b.Database, Region: b.Region, Account: b.Account, PublicURL: o.PublicURL, Encodings: o.Encodings,
		QueueName: b.NameOfARN, Depth: b.depth, Report: b.topicReport, Progress: b.topicProgress,
		DeliveryBytes: o.DeliveryBytes, Access: o.DeliveryAccess, PolicyPending: o.PolicyPending, NoDeliveries: o.NoDeliveries,
		Logger: o.Logger, Registerer: o.Registerer,
	})
	return nil
}

func (b *Broker) catalogOptions() catalog.Options {
	conn := b.opts.Conn
	o := b.opts.Catalog
	o.Topics = conn.Topics()
	o.Scheme = conn.Scheme()
	o.Tables = conn.Tables()
	o.Database = b.Database
	o.Clock = b.Clock
	o.Journals = journals{b}
	o.NextOffsets = func(ctx context.Context, q *catalog.Queue, d *ydb.Description) (catalog.Offsets, error) {
		return NewTopicLog(b, q).nextOffsets(ctx, d)
	}
	o.IsNamed = func(name string) bool { return slices.Contains(b.opts.Declared, name) || b.IsTarget(name) }
	o.OnChange = func(q catalog.Queue, deleted bool) {
		b.Topics.QueueChanged(q.Name)
		b.queueChanged(q, deleted)
	}
	o.BeforeChange = func(ctx context.Context, before, after *catalog.Queue) func() {
		return b.Topics.BeforeChange(ctx, before, after)
	}
	o.OnSNSChange = func(q catalog.Queue, deleted bool) { b.Topics.Changed(q, deleted) }
	o.Deleting = b.BroadcastCatalog
	o.PathsFreed = conn.ResumeCreates
	o.RequestsFailed = func() bool { return b.RequestFailed.Swap(false) }
	o.Logger = cmp.Or(o.Logger, b.opts.Logger)
	o.Registerer = cmp.Or(o.Registerer, b.opts.Registerer)
	return o
}

func (b *Broker) poolOptions(client Ydb_Topic_V1.TopicServiceClient) partition.Options {
	o := b.opts.Pool
	o.Topics = client
	o.HeldBack = b.Catalog.HeldBack
	o.GroupsMoved = b.warnUnlessDrained
	o.Logger = cmp.Or(o.Logger, b.opts.Logger)
	o.Metrics = prom.New(b.opts.Registerer)
	return o
}

func (b *Broker) consumerOptions(client Ydb_Topic_V1.TopicServiceClient) consumer.Options {
	o := b.opts.Consumer
	o.Topics = client
	o.Scheme = b.opts.Conn.Scheme()
	o.Database = b.Database
	o.StateRoot = cmp.Or(b.opts.Catalog.StateRoot, api.DefaultStateRoot)
	o.Clock = b.Clock
	o.Writers = b.Pool
	o.Home = b.Homes
	o.GroupsMoved = b.warnUnlessDrained
	o.Resolve = b.resolveTarget
	if b.Clustered() { // only then can another gateway change a retention period
		o.Retention = b.Catalog.Retentions()
	}
	o.Logger = cmp.Or(o.Logger, b.opts.Logger)
	o.Registerer = cmp.Or(o.Registerer, b.opts.Registerer)
	return o
}

// journals implements catalog.Journals with the Broker's consumer.
type journals struct{ broker *Broker }

func (j journals) Create(ctx context.Context, q catalog.Queue) error {
	return j.broker.Consumer.CreateJournal(ctx, identity(&q))
}

func (j journals) Path(q catalog.Queue) string { return j.broker.Consumer.JournalPath(identity(&q)) }

func (j journals) Remove(ctx context.Context, q catalog.Queue) error {
	return j.broker.Consumer.Drop(ctx, identity(&q))
}

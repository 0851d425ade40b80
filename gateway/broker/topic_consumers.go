package broker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// consumersTimeout bounds the DescribeTopic call that lists the consumers of a topic.
const consumersTimeout = 3 * time.Second

// ConsumerKind says what uses a YDB consumer (the equivalent of a Kafka consumer group).
type ConsumerKind int

const (
	// OtherConsumer belongs to another application.
	OtherConsumer ConsumerKind = iota
	// QueueConsumer belongs to a queue.
	QueueConsumer
	// SNSConsumer belongs to an SNS topic or to one of its subscriptions.
	SNSConsumer
)

// TopicConsumer is a consumer of a YDB topic.
type TopicConsumer struct {
	// Name is the name in YDB. Another application may have chosen it.
	Name string
	Kind ConsumerKind
	// Described is YDB's description of the consumer, with which Catalog.IsReader tells a reader's from a queue's.
	Described *Ydb_Topic.Consumer
	// Queue is the name that the consumer has or would have as a queue. It is empty for an SNSConsumer.
	Queue string
	// SNSTopic is the name of the SNS topic of an SNSConsumer, if the catalog knows it.
	SNSTopic string
	// Entry is the queue or the SNS topic in the catalog. It can be nil for any ConsumerKind.
	Entry *catalog.Queue
	// Important means that the topic keeps this consumer's uncommitted messages indefinitely. Otherwise, Kept says how long.
	Important bool
	Kept      time.Duration
	// StorageLimit is the partition size in bytes above which the topic removes its oldest messages, or 0 for no limit.
	StorageLimit int64
}

// TopicConsumers lists the consumers of a queue's topic in order of name, including that of the queue
// itself. It describes the topic once, and neither registers a consumer as a queue nor loads a queue.
// If the topic is missing, the error is catalog.ErrNotFound.
func (b *Broker) TopicConsumers(ctx context.Context, q *catalog.Queue) ([]TopicConsumer, error) {
	ctx, cancel := context.WithTimeout(ctx, consumersTimeout)
	defer cancel()

	topic, err := b.Catalog.DescribeSettings(ctx, q)
	if err != nil {
		return nil, err
	}
	return b.classifyConsumers(q, topic), nil
}

// classifyConsumers determines which consumers of a topic belong to queues, to SNS or to other applications. It does no I/O.
func (b *Broker) classifyConsumers(q *catalog.Queue, topic *Ydb_Topic.DescribeTopicResult) []TopicConsumer {
	path := b.pathOf(q.Topic)
	entries := make(map[string]*catalog.Queue)
	for _, entry := range b.Catalog.SNS().Sharing(path) {
		entries[entry.Consumer] = &entry
	}

	var list []TopicConsumer
	for _, described := range topic.GetConsumers() {
		name := described.GetName()
		if name == ydb.CompactionConsumer {
			continue
		}

		c := b.classifyConsumer(path, name, entries[name])
		c.Described = described
		c.Important = described.GetImportant()
		c.Kept = ydb.KeptUnread(topic, name)
		c.StorageLimit = topic.GetRetentionStorageMb() << 20
		list = append(list, c)
	}

	slices.SortFunc(list, func(a, b TopicConsumer) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// classifyConsumer takes a topic path relative to QueueRoot, a consumer's name, and its catalog entry or nil.
func (b *Broker) classifyConsumer(path, name string, entry *catalog.Queue) TopicConsumer {
	c := TopicConsumer{Name: name, Entry: entry}
	switch {
	case snsentry.IsConsumer(name):
		c.Kind = SNSConsumer
		if entry != nil {
			c.SNSTopic, _ = snsentry.Split(entry.Name)
		}
	case entry != nil:
		c.Kind = QueueConsumer
		c.Queue = entry.Name
	case name == b.DefaultConsumer: // The catalog's next refresh registers the consumer as a queue.
		c.Kind = QueueConsumer
		c.Queue = path
	default:
		c.Queue = path + "@" + name
	}
	return c
}

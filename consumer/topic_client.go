package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/ydb"
)

// topicClient accesses a queue's resources on the topic server: its topic, consumer and journal.
type topicClient struct {
	*Spec
	topics   Ydb_Topic_V1.TopicServiceClient
	readFrom atomic.Int64 // of the consumer, as last described; ms since the epoch
	// shardOf holds the shards of the known partitions of a sharded queue. The map is immutable.
	shardOf atomic.Pointer[map[int64]int]

	journals          *journal.Topics
	journalTopic      string
	journalPartitions int64         // of this shard
	journalRetention  time.Duration // retention of untrimmed records; 0 = forever
}

func (c *Consumer) newTopicClient(spec *Spec) *topicClient {
	return &topicClient{Spec: spec, topics: c.opts.Topics, journals: &c.journals, journalTopic: c.journalPath(spec)}
}

// errAnotherTopic means that the topic was recreated after the queue was opened.
var errAnotherTopic = errors.New("the topic was deleted and recreated")

// checkTopic verifies that the topic is the one that the queue was opened for. A read session that
// is already open ends if the topic is replaced later.
func (r *topicClient) checkTopic(ctx context.Context) error {
	if r.TopicCreated == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	result, err := r.describeTopic(ctx, r.Topic, false)
	if err != nil {
		return fmt.Errorf("describing %s: %w", r.Topic, err)
	}
	if !ydb.SameTopic(r.TopicCreated, ydb.TopicID(result.GetSelf())) {
		return errAnotherTopic
	}
	return nil
}

// checkExists verifies that the queue's topic and consumer exist.
func (r *topicClient) checkExists(ctx context.Context) error {
	if _, err := r.describeConsumer(ctx); err != nil {
		return err
	}
	return r.checkTopic(ctx)
}

func (r *topicClient) describeTopic(ctx context.Context, path string, withStats bool) (*Ydb_Topic.DescribeTopicResult, error) {
	resp, err := r.topics.DescribeTopic(ctx, &Ydb_Topic.DescribeTopicRequest{Path: path, IncludeStats: withStats})
	result := new(Ydb_Topic.DescribeTopicResult)
	return result, ydb.Operation(resp.GetOperation(), err, result)
}

// describeConsumer lists only the partitions of this shard. It also updates readFrom.
func (r *topicClient) describeConsumer(ctx context.Context) (*Ydb_Topic.DescribeConsumerResult, error) {
	resp, err := r.topics.DescribeConsumer(ctx, &Ydb_Topic.DescribeConsumerRequest{
		Path: r.Topic, Consumer: r.Consumer, IncludeStats: true,
	})
	result := new(Ydb_Topic.DescribeConsumerResult)
	if err := ydb.Operation(resp.GetOperation(), err, result); err != nil {
		return nil, fmt.Errorf("describing consumer %s of %s: %w", r.Consumer, r.Topic, err)
	}
	r.readFrom.Store(max(0, result.GetConsumer().GetReadFrom().AsTime().UnixMilli()))
	if r.Shards > 1 {
		if err := r.ownPartitions(ctx, result); err != nil {
			return nil, err
		}
	}
	return result, nil
}

// describe asks the server for the partitions and the consumer's offsets.
func (r *topicClient) describe(ctx context.Context) (topology, error) {
	result, err := r.describeConsumer(ctx)
	if err != nil {
		return nil, err
	}
	partitions := make(topology, len(result.GetPartitions()))
	for _, p := range result.GetPartitions() {
		partitions[p.GetPartitionId()] = placement{
			active:    p.GetActive(),
			parents:   p.GetParentPartitionIds(),
			start:     p.GetPartitionStats().GetPartitionOffsets().GetStart(),
			end:       p.GetPartitionStats().GetPartitionOffsets().GetEnd(),
			committed: p.GetPartitionConsumerStats().GetCommittedOffset(),
			reader:    p.GetPartitionConsumerStats().GetReaderName(),
		}
	}
	return partitions, nil
}

// source reads a partition of the queue's topic.
func (r *topicClient) source(partition int64) ydb.Source {
	return ydb.SourceOf(r.topics, r.Topic, partition)
}

func (r *topicClient) journalKey(partition int64) journal.Key {
	return journal.Key{Incarnation: r.Incarnation, Partition: partition}
}

// inspectJournal rebuilds a partition's machine from its journal, without fencing the owner.
func (r *topicClient) inspectJournal(ctx context.Context, partition int64, cfg lease.Config) (*lease.Machine, error) {
	replay, _, err := journal.Inspect(ctx, r.topics, r.journalTopic, r.journalPartition(partition), r.journalKey(partition))
	if err != nil {
		return nil, err
	}
	m := lease.New(cfg)
	return m, replayInto(m, replay)
}

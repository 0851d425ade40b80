package topic

import (
	"context"
	"encoding/hex"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/cmd/sqsload/series"
	"sqsgate/internal/ydb"
)

// source is the topic of one queue. One goroutine uses it.
type source struct {
	topics   Ydb_Topic_V1.TopicServiceClient
	path     string
	consumer string // empty: not found yet
}

// Partitions describes the topic, and the queue's consumer if the topic has one.
func (s *source) Partitions(ctx context.Context) ([]series.Partition, error) {
	response, err := s.topics.DescribeTopic(ctx, &Ydb_Topic.DescribeTopicRequest{Path: s.path, IncludeStats: true})
	result := &Ydb_Topic.DescribeTopicResult{}
	if err := ydb.Operation(response.GetOperation(), err, result); err != nil {
		return nil, fmt.Errorf("describing topic %s: %w", s.path, err)
	}
	if s.consumer == "" {
		s.consumer = queueConsumer(result)
	}
	committed, err := s.committed(ctx)
	if err != nil {
		return nil, err
	}
	out := make([]series.Partition, 0, len(result.GetPartitions()))
	for _, p := range result.GetPartitions() {
		offset, known := committed[p.GetPartitionId()]
		if !known {
			offset = series.Unknown
		}
		out = append(out, series.Partition{
			ID:        p.GetPartitionId(),
			From:      hex.EncodeToString(p.GetKeyRange().GetFromBound()),
			To:        hex.EncodeToString(p.GetKeyRange().GetToBound()),
			Parents:   p.GetParentPartitionIds(),
			Active:    p.GetActive(),
			End:       p.GetPartitionStats().GetPartitionOffsets().GetEnd(),
			Committed: offset,
		})
	}
	return out, nil
}

// queueConsumer finds the consumer that backs the queue, by the gateway's default names.
func queueConsumer(t *Ydb_Topic.DescribeTopicResult) string {
	for _, name := range []string{"sqsgate", "ydb-sqs-consumer"} {
		for _, c := range t.GetConsumers() {
			if c.GetName() == name {
				return name
			}
		}
	}
	return ""
}

func (s *source) committed(ctx context.Context) (map[int64]int64, error) {
	if s.consumer == "" {
		return nil, nil
	}
	response, err := s.topics.DescribeConsumer(ctx, &Ydb_Topic.DescribeConsumerRequest{
		Path: s.path, Consumer: s.consumer, IncludeStats: true,
	})
	result := &Ydb_Topic.DescribeConsumerResult{}
	if err := ydb.Operation(response.GetOperation(), err, result); err != nil {
		return nil, fmt.Errorf("describing consumer %s of topic %s: %w", s.consumer, s.path, err)
	}
	out := make(map[int64]int64, len(result.GetPartitions()))
	for _, p := range result.GetPartitions() {
		out[p.GetPartitionId()] = p.GetPartitionConsumerStats().GetCommittedOffset()
	}
	return out, nil
}

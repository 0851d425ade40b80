package ydb

import (
	"context"
	"errors"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// ErrNoPartition means that a topic does not have the partition that was asked for.
var ErrNoPartition = errors.New("no such partition")

// Committed returns a consumer's committed offset in a partition. path is absolute. It fails with
// ErrNoPartition or an error of Operation.
func Committed(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path, consumer string, partition int64) (int64, error) {
	resp, err := topics.DescribeConsumer(ctx, &Ydb_Topic.DescribeConsumerRequest{Path: path, Consumer: consumer, IncludeStats: true})
	var result Ydb_Topic.DescribeConsumerResult
	if err := Operation(resp.GetOperation(), err, &result); err != nil {
		return 0, fmt.Errorf("describing consumer %s of %s: %w", consumer, path, err)
	}
	for _, p := range result.GetPartitions() {
		if p.GetPartitionId() == partition {
			return p.GetPartitionConsumerStats().GetCommittedOffset(), nil
		}
	}
	return 0, fmt.Errorf("%w: %d of %s", ErrNoPartition, partition, path)
}

const describePartitionMethod = "/Ydb.Topic.V1.TopicService/DescribePartition"

// retained returns the offset of the first message that a partition still holds and the one after
// its last. They are equal if it is empty, and 0 if the server has no statistics of it.
//
// It asks only the partition's tablet if it can. DescribeTopic asks every tablet and gathers the statistics of
// every consumer, and each of a topic's throttled readers would repeat that.
func retained(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64) (start, end int64, err error) {
	if client, ok := topics.(topicClient); ok {
		var resp Ydb_Topic.DescribePartitionResponse
		var result Ydb_Topic.DescribePartitionResult
		err := client.cc.Invoke(ctx, describePartitionMethod, &Ydb_Topic.DescribePartitionRequest{Path: path, PartitionId: partition, IncludeStats: true}, &resp)
		if err = Operation(resp.GetOperation(), err, &result); err == nil {
			offsets := result.GetPartition().GetPartitionStats().GetPartitionOffsets()
			return offsets.GetStart(), offsets.GetEnd(), nil
		}
		if Retryable(err) { // otherwise the server may lack the method
			return 0, 0, fmt.Errorf("describing partition %d of %s: %w", partition, path, err)
		}
	}
	resp, err := topics.DescribeTopic(ctx, &Ydb_Topic.DescribeTopicRequest{Path: path, IncludeStats: true})
	var result Ydb_Topic.DescribeTopicResult
	if err := Operation(resp.GetOperation(), err, &result); err != nil {
		return 0, 0, fmt.Errorf("describing %s: %w", path, err)
	}
	for _, p := range result.GetPartitions() {
		if p.GetPartitionId() == partition {
			offsets := p.GetPartitionStats().GetPartitionOffsets()
			return offsets.GetStart(), offsets.GetEnd(), nil
		}
	}
	return 0, 0, nil
}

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

// Committed is the offset that a consumer has committed of a partition of the topic at an absolute
// path. Errors: ErrNoPartition, and those of Operation.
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

package ydb

import (
	"context"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

const describePartitionMethod = "/Ydb.Topic.V1.TopicService/DescribePartition"

// retained returns the offset of the first message that a partition still holds and the one after
// its last. They are equal if it is empty, and 0 if the server has removed it.
//
// It asks only the partition's tablet if it can. DescribeTopic asks every tablet and gathers the statistics of
// every consumer, and each of a topic's throttled readers would repeat that.
func retained(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64) (start, end int64, err error) {
	if client, ok := topics.(topicClient); ok { // the generated client lacks the method
		offsets, err := client.describePartition(ctx, path, partition)
		if offsets != nil {
			return offsets.GetStart(), offsets.GetEnd(), nil
		}
		if Retryable(err) {
			return 0, 0, fmt.Errorf("describing partition %d of %s: %w", partition, path, err)
		}
		// The response does not tell a missing topic from a failed lookup or from a partition that is splitting.
	}
	d, err := Describe(ctx, topics, DescribeRequest{Path: path, Stats: true})
	if err != nil {
		return 0, 0, err
	}
	if p := d.Partition(partition); p != nil {
		return p.Start, p.End, nil
	}
	return 0, 0, nil
}

// describePartition returns the offsets of a partition, or nil if the response has none.
func (c topicClient) describePartition(ctx context.Context, path string, partition int64) (*Ydb_Topic.OffsetsRange, error) {
	var resp Ydb_Topic.DescribePartitionResponse
	var result Ydb_Topic.DescribePartitionResult
	err := c.cc.Invoke(ctx, describePartitionMethod, &Ydb_Topic.DescribePartitionRequest{Path: path, PartitionId: partition, IncludeStats: true}, &resp)
	if err := Operation(resp.GetOperation(), err, &result); err != nil {
		return nil, err
	}
	return result.GetPartition().GetPartitionStats().GetPartitionOffsets(), nil
}

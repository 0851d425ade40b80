package ydb

import (
	"context"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

const describePartitionMethod = "/Ydb.Topic.V1.TopicService/DescribePartition"

// retention is what a partition holds: the offsets [start, end). They are equal if it is empty, and 0 if
// the server has removed it.
type retention struct {
	start, end int64
	bytes      int64 // as described; 0 = unknown
}

// bytesFrom estimates the size of the messages from an offset on. If the description has no size, each counts as messageBytes.
func (r retention) bytesFrom(offset, messageBytes int64) int64 {
	messages := max(0, r.end-max(offset, r.start))
	if messages == 0 || r.bytes == 0 {
		return min(messages, maxResponseBytes) * messageBytes
	}

	share := float64(messages) / float64(r.end-r.start)
	return int64(share * float64(r.bytes))
}

// retained returns what a partition still holds, from a description that begins after the call.
func retained(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64) (retention, error) {
	return retainedOrRecent(ctx, topics, path, partition, func(*retention) bool { return false })
}

// retainedOrRecent asks only the partition's tablet if it can. DescribeTopic asks every tablet and gathers the statistics of
// every consumer, and each of a topic's readers would repeat that. So it first offers a recent result of that call to
// accept, which may amend it.
func retainedOrRecent(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64, accept func(*retention) bool) (retention, error) {
	client, ok := topics.(topicClient)
	if !ok { // The generated client lacks the method.
		return new(wholeTopics).retained(ctx, topics, path, partition)
	}

	held, found, err := client.describePartition(ctx, path, partition)
	if found {
		return held, nil
	}
	if Retryable(err) {
		return retention{}, fmt.Errorf("describing partition %d of %s: %w", partition, path, err)
	}

	// The response does not tell a missing topic from a changefeed, a failed lookup or a partition that is splitting.
	held, found = client.whole.lastRetained(path, partition)
	if found && accept(&held) {
		return held, nil
	}
	return client.whole.retained(ctx, topics, path, partition)
}

// describePartition returns what a partition holds. found is false if the response does not say.
func (c topicClient) describePartition(ctx context.Context, path string, partition int64) (held retention, found bool, err error) {
	var resp Ydb_Topic.DescribePartitionResponse
	var result Ydb_Topic.DescribePartitionResult
	err = c.cc.Invoke(ctx, describePartitionMethod, &Ydb_Topic.DescribePartitionRequest{Path: path, PartitionId: partition, IncludeStats: true}, &resp)
	if err := Operation(resp.GetOperation(), err, &result); err != nil {
		return retention{}, false, err
	}
	stats := result.GetPartition().GetPartitionStats()
	offsets := stats.GetPartitionOffsets()
	return retention{start: offsets.GetStart(), end: offsets.GetEnd(), bytes: stats.GetStoreSizeBytes()}, offsets != nil, nil
}

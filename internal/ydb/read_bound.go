package ydb

import (
	"cmp"
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/turns"
)

// cachePerReadByte is the ratio of a process's cache to the large reads that it may have in flight. A response exists in
// about four copies until it is cached, so both take about the same memory.
const cachePerReadByte = 4

// ReadBound makes the reads of BacklogBytes or more take turns. The zero value bounds nothing.
type ReadBound struct {
	Budget *turns.Budget
	// Cluster means that the server reads whole blobs, and may limit reads to twice the WriteSpeed.
	Cluster bool
	// WriteSpeed is that of the partition in bytes per second; 0 = unknown.
	WriteSpeed int64
	// MessageBytes is the average size of the partition's messages; 0 = unknown.
	MessageBytes int64
}

// NewReadBound returns the bound for a process with a cache of the given size. It has room for at least two of the largest
// responses, so that one slow read does not delay all others.
func NewReadBound(cacheBytes int64, cluster bool) ReadBound {
	limit := max(cacheBytes/cachePerReadByte, 2*maxResponseBytes)
	return ReadBound{Budget: turns.New(limit), Cluster: cluster}
}

// readRate returns the read quota that the server may apply to the partition, in bytes per second; 0 = none.
func (b ReadBound) readRate() int64 {
	if !b.Cluster {
		return 0
	}
	return 2 * cmp.Or(b.WriteSpeed, assumedWriteSpeed)
}

// ShareReadBound returns a copy of a Conn's client that carries a bound to all its users. The bound applies only to the
// sessions that ask for it, so journals never wait. Any other client is returned unchanged.
func ShareReadBound(topics Ydb_Topic_V1.TopicServiceClient, bound ReadBound) Ydb_Topic_V1.TopicServiceClient {
	client, ok := topics.(topicClient)
	if !ok {
		return topics
	}

	client.bound = bound
	return client
}

// SharedReadBound returns the bound that a client carries, or the zero value.
func SharedReadBound(topics Ydb_Topic_V1.TopicServiceClient) ReadBound {
	if client, ok := topics.(topicClient); ok {
		return client.bound
	}
	return ReadBound{}
}

// Within returns a Source whose sessions have a bound.
func (open Source) Within(bound ReadBound) Source {
	return func(ctx context.Context, req ReadRequest) (*Reader, error) {
		req.Bound = bound
		return open(ctx, req)
	}
}

package ydb

import (
	"cmp"
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/ydb/turns"
)

// Large reads in flight may total the message cache's size divided by cachePerReadByte. A response exists in about four
// copies until it is cached, so the reads and the cache take about the same memory.
const cachePerReadByte = 4

// ReadBound limits the memory of large reads in flight. A read of BacklogBytes or more must first get a
// read permit (a turns.Turn) from Budget. The zero value imposes no limit.
type ReadBound struct {
	Budget *turns.Budget
	// Cluster means that the server is a YDB cluster. A cluster reads whole storage blobs, and may limit
	// the read rate to twice the WriteSpeed.
	Cluster bool
	// WriteSpeed is the partition's write quota in bytes per second; 0 = unknown.
	WriteSpeed int64
	// MessageBytes is the average size of the partition's messages; 0 = unknown.
	MessageBytes int64
}

// NewReadBound returns the memory limit on reads for a process with a cache of the given size. It has room for at
// least two of the largest responses, so that one slow read does not delay all others.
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

// ShareReadBound returns a copy of a Conn's client with a ReadBound attached, which [SharedReadBound] retrieves. The
// bound applies only to sessions that set ReadRequest.Bound, so reads of the gateway's own state never wait. A client
// that does not come from a Conn is returned unchanged.
func ShareReadBound(topics Ydb_Topic_V1.TopicServiceClient, bound ReadBound) Ydb_Topic_V1.TopicServiceClient {
	client, ok := topics.(topicClient)
	if !ok {
		return topics
	}

	client.bound = bound
	return client
}

// SharedReadBound returns the memory limit on reads that ShareReadBound attached to a client, or the zero value.
func SharedReadBound(topics Ydb_Topic_V1.TopicServiceClient) ReadBound {
	if client, ok := topics.(topicClient); ok {
		return client.bound
	}
	return ReadBound{}
}

// Within returns a Source whose read sessions count toward the given memory limit.
func (open Source) Within(bound ReadBound) Source {
	return func(ctx context.Context, req ReadRequest) (*Reader, error) {
		req.Bound = bound
		return open(ctx, req)
	}
}

package ydb

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
)

// Retained returns the offsets of retained.
func Retained(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64) (start, end int64, err error) {
	held, err := retained(ctx, topics, path, partition)
	return held.start, held.end, err
}

// ReadLastMessage runs the canary read of a topic's first partition.
func ReadLastMessage(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string) (bytes int64, err error) {
	r := &Reader{req: ReadRequest{Path: path}}
	last, err := r.openSample(ctx, topics, BacklogBytes).read(1, ResponseTimeout)
	return last.average, err
}

// DialForTest returns a connection that is closed when the test ends.
var DialForTest = dial

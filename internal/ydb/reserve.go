package ydb

import (
	"context"

	"google.golang.org/grpc/metadata"
)

const reserveHeader = "x-sqsgate-reserve"

// WithReserve returns a context whose new write sessions may use a bounded part of the disk space that the embedded topic
// server keeps free. Use it only after [DiskFull], and only for writes that let the server remove as much as they add.
// Such a session must have one request in flight at a time, because a small request can succeed after a large one has failed.
func WithReserve(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, reserveHeader, "1")
}

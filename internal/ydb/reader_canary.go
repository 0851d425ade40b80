package ydb

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// runCanary tells the waiting turn whether the partition responds to reads.
func (r *Reader) runCanary(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient) {
	err := r.readLastMessage(ctx, topics)
	tooLarge := status.Code(err) == codes.ResourceExhausted
	r.updateGate(func(g *gate) { g.waiting.CanaryEnded(err == nil || tooLarge) })
}

// readLastMessage reads the partition's last message in a session of its own, and discards it. That read waits for
// the tablet and the read quota as any other does, but no blob follows the message. It has no turn, so gRPC rejects a large response.
func (r *Reader) readLastMessage(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	last := &Reader{req: ReadRequest{Path: r.req.Path, Partition: r.req.Partition}}
	last.req.AwaitOffset = func() (int64, error) { return max(0, last.end-1), nil }
	err := Await(cancel, func() error { return last.open(ctx, topics, grpc.MaxCallRecvMsgSize(BacklogBytes)) })
	if err != nil {
		return err
	}

	return AwaitFor(stallLimitOf(r.req.Bound.WriteSpeed), cancel, func() error {
		if err := last.send(creditRequest(1)); err != nil {
			return err
		}
		_, err := receiveRead(last.stream)
		return err
	})
}

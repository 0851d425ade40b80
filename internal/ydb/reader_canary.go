package ydb

import (
	"context"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// runCanary tells the waiting turn whether the partition responds to reads.
func (r *Reader) runCanary(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient) {
	_, err := r.readLastMessage(ctx, topics, stallLimitOf(r.req.Bound.WriteSpeed))
	r.updateGate(func(g *gate) { g.waiting.CanaryEnded(err == nil) })
}

// readLastMessage reads the partition's last message in a session of its own, and returns its size. That read waits for
// the tablet and the read quota as any other does, but no blob follows the message. It has no turn, so gRPC rejects a large
// response, which then counts as assumedMessageBytes.
func (r *Reader) readLastMessage(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, timeout time.Duration) (bytes int64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	last := &Reader{req: ReadRequest{Path: r.req.Path, Partition: r.req.Partition}}
	last.req.AwaitOffset = func() (int64, error) { return max(0, last.end-1), nil }
	err = Await(cancel, func() error { return last.open(ctx, topics, grpc.MaxCallRecvMsgSize(BacklogBytes)) })
	if err != nil {
		return 0, err
	}

	err = AwaitFor(timeout, cancel, func() error {
		if err := last.send(creditRequest(1)); err != nil {
			return err
		}
		msg, err := receiveRead(last.stream)
		bytes = firstMessageBytes(msg.GetReadResponse())
		return err
	})
	if status.Code(err) == codes.ResourceExhausted {
		return assumedMessageBytes, nil
	}
	return bytes, err
}

// firstMessageBytes returns the encoded size of a response's first message, or 0 if it has none.
func firstMessageBytes(response *Ydb_Topic.StreamReadMessage_ReadResponse) int64 {
	for _, p := range response.GetPartitionData() {
		for _, b := range p.GetBatches() {
			if messages := b.GetMessageData(); len(messages) > 0 {
				return int64(proto.Size(messages[0]))
			}
		}
	}
	return 0
}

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
	_, err := r.readLastMessages(ctx, topics, 1, stallLimitOf(r.req.Bound.WriteSpeed))
	r.updateGate(func(g *gate) { g.waiting.CanaryEnded(err == nil) })
}

// readLastMessages reads the partition's last messages in a session of its own, and returns their average size. That read waits for
// the tablet and the read quota as any other does, but no blob follows the messages. It has no turn, so gRPC rejects a large
// response. The size is then assumedMessageBytes.
func (r *Reader) readLastMessages(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, count int64, timeout time.Duration) (bytes int64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	last := &Reader{req: ReadRequest{Path: r.req.Path, Partition: r.req.Partition}}
	last.req.AwaitOffset = func() (int64, error) { return max(0, last.end-count), nil }
	err = Await(cancel, func() error { return last.open(ctx, topics, grpc.MaxCallRecvMsgSize(BacklogBytes)) })
	if err != nil {
		return 0, err
	}

	credit := int64(1) // A response has at least one message.
	if count > 1 {
		credit = BacklogBytes
	}

	err = AwaitFor(timeout, cancel, func() error {
		if err := last.send(creditRequest(credit)); err != nil {
			return err
		}
		msg, err := receiveRead(last.stream)
		bytes = averageMessageBytes(msg.GetReadResponse())
		return err
	})
	if status.Code(err) == codes.ResourceExhausted {
		return assumedMessageBytes, nil
	}
	return bytes, err
}

// averageMessageBytes returns the average encoded size of a response's messages, or 0 if it has none.
func averageMessageBytes(response *Ydb_Topic.StreamReadMessage_ReadResponse) int64 {
	var bytes, messages int64
	for _, p := range response.GetPartitionData() {
		for _, b := range p.GetBatches() {
			for _, m := range b.GetMessageData() {
				bytes += int64(proto.Size(m))
				messages++
			}
		}
	}
	return bytes / max(1, messages)
}

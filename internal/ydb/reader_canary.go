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

// sample is the result of reading a partition's last messages.
type sample struct {
	wanted   int64 // messages that were requested
	omitted  int64 // unread messages in front of those
	average  int64 // encoded size of the messages that have arrived; 0 = none has
	complete bool  // all unread messages have arrived
}

// readLastMessages reads up to count of the last unread messages in a session of its own. That read waits for the tablet and
// the read quota as any other does, but no blob follows the messages. It has no turn, so gRPC rejects a large response. The
// average is then assumedMessageBytes.
func (r *Reader) readLastMessages(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, count int64, timeout time.Duration) (sample, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	next := r.next.Load()
	last := &Reader{req: ReadRequest{Path: r.req.Path, Partition: r.req.Partition}}
	last.req.AwaitOffset = func() (int64, error) {
		wanted := min(count, max(1, last.end-next))
		return max(0, last.end-wanted), nil
	}
	err := Await(cancel, func() error { return last.open(ctx, topics, grpc.MaxCallRecvMsgSize(BacklogBytes)) })
	if err != nil {
		return sample{}, err
	}

	result := sample{wanted: last.end - last.req.Offset, omitted: max(0, last.req.Offset-next)}
	credit := int64(1) // A response has at least one message.
	if result.wanted > 1 {
		credit = BacklogBytes
	}

	var got received
	err = AwaitFor(timeout, cancel, func() error { return last.receiveToEnd(credit, &got) })
	if status.Code(err) == codes.ResourceExhausted {
		result.average = assumedMessageBytes
		return result, nil
	}

	result.average = got.bytes / max(1, got.messages)
	result.complete = result.omitted == 0 && got.end >= last.end
	return result, err
}

// receiveToEnd grants a credit, and receives until that is used or the partition's end is reached.
func (r *Reader) receiveToEnd(credit int64, got *received) error {
	if err := r.send(creditRequest(credit)); err != nil {
		return err
	}

	for {
		msg, err := receiveRead(r.stream)
		response := msg.GetReadResponse()
		if response == nil {
			return err
		}

		got.add(response)
		credit -= max(1, response.GetBytesSize())
		if credit <= 0 || got.end >= r.end {
			return nil
		}
	}
}

// received sums up the messages of some responses.
type received struct {
	messages int64
	bytes    int64 // encoded
	end      int64 // the offset after the last message
}

func (r *received) add(response *Ydb_Topic.StreamReadMessage_ReadResponse) {
	for _, p := range response.GetPartitionData() {
		for _, b := range p.GetBatches() {
			for _, m := range b.GetMessageData() {
				r.messages++
				r.bytes += int64(proto.Size(m))
				r.end = m.GetOffset() + 1
			}
		}
	}
}

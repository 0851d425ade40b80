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

// sample is the result of reading a partition's last messages to estimate their size.
type sample struct {
	wanted   int64 // messages that were requested
	omitted  int64 // unread messages that precede the requested ones
	bytes    int64 // encoded size of the messages that have arrived, or the limit if gRPC has rejected them
	average  int64 // average encoded size of a message; 0 = none has arrived
	rejected bool  // the response was too large, and average is assumedMessageBytes
	complete bool  // all unread messages have arrived
}

// sampleSession reads the last unread messages once, to estimate their size. That read waits for the tablet and the
// read quota as any other does, but it stays small, because no further storage blob follows the last messages.
type sampleSession struct {
	reader *Reader
	cancel context.CancelFunc
	next   int64 // the first unread offset
	limit  int64 // gRPC rejects a response of more bytes
	err    error // error from opening the session
}

// openSample begins a read session for a sample of message sizes. It does not wait for the server, so the session can
// open while the previous sample is read. The session ends after one read, or with ctx.
func (r *Reader) openSample(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, limit int64) *sampleSession {
	ctx, cancel := context.WithCancel(ctx)
	reader := &Reader{req: ReadRequest{Path: r.req.Path, Partition: r.req.Partition}}
	err := Await(cancel, func() error { return reader.requestPartition(ctx, topics, grpc.MaxCallRecvMsgSize(int(limit))) })
	return &sampleSession{reader: reader, cancel: cancel, next: r.next.Load(), limit: limit, err: err}
}

// read reads up to count messages, and ends the session.
func (s *sampleSession) read(count int64, timeout time.Duration) (sample, error) {
	defer s.cancel()
	if s.err != nil {
		return sample{}, s.err
	}

	last := s.reader
	last.req.AwaitOffset = func() (int64, error) {
		wanted := min(count, max(1, last.end-s.next))
		return max(0, last.end-wanted), nil
	}
	if err := Await(s.cancel, last.acceptPartition); err != nil {
		return sample{}, err
	}

	result := sample{wanted: last.end - last.req.Offset, omitted: max(0, last.req.Offset-s.next)}
	credit := int64(1) // A response has at least one message.
	if result.wanted > 1 {
		credit = s.limit
	}

	var got received
	err := AwaitFor(timeout, s.cancel, func() error { return last.receiveToEnd(credit, &got) })
	if status.Code(err) == codes.ResourceExhausted {
		result.bytes = s.limit
		result.average = assumedMessageBytes
		result.rejected = true
		return result, nil
	}

	result.bytes = got.bytes
	result.average = got.bytes / max(1, got.messages)
	result.complete = result.omitted == 0 && got.end >= last.end
	return result, err
}

// receiveToEnd lets the server send the given number of bytes (credit), and receives until they are used up or the
// partition's end is reached.
func (r *Reader) receiveToEnd(credit int64, got *received) error {
	if err := r.send(CreditRequest(credit)); err != nil {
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

package ydb

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc/metadata"
)

// ErrNoInit means that the server's first response did not open the session.
var ErrNoInit = errors.New("no init response")

// OpenWriter opens a write session for a producer ID and returns the partition's last sequence
// number for it. Opening ends any earlier session with the same ID, and the number includes that
// session's writes. ctx bounds the life of the session.
// A rejection is an *Error; no response within ResponseTimeout is ErrNoResponse.
func OpenWriter(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64, producer string) (stream Ydb_Topic_V1.TopicService_StreamWriteClient, last int64, err error) {
	return OpenWriterWithin(ctx, ResponseTimeout, topics, path, partition, producer)
}

// OpenWriterWithin opens a write session as OpenWriter does, but uses the given time limit for the response. A
// partition queues the init request behind the writes that wait for its write quota (YDB, partition_write.cpp
// HandlePendingRequests).
func OpenWriterWithin(ctx context.Context, limit time.Duration, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64, producer string) (stream Ydb_Topic_V1.TopicService_StreamWriteClient, last int64, err error) {
	ctx, cancel := context.WithCancel(ctx) // on success, this context ends with the caller's
	err = AwaitFor(limit, cancel, func() (err error) {
		stream, last, err = initWriter(ctx, topics, path, partition, producer)
		return err
	})
	if err != nil {
		cancel()
		return nil, 0, err
	}
	return stream, last, nil
}

func initWriter(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64, producer string) (Ydb_Topic_V1.TopicService_StreamWriteClient, int64, error) {
	stream, err := topics.StreamWrite(ctx)
	if err != nil {
		return nil, 0, err
	}
	err = SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_InitRequest{
			InitRequest: &Ydb_Topic.StreamWriteMessage_InitRequest{
				Path: path, ProducerId: producer, GetLastSeqNo: true,
				Partitioning: &Ydb_Topic.StreamWriteMessage_InitRequest_PartitionId{PartitionId: partition},
			},
		},
	})
	if err != nil {
		return nil, 0, err
	}
	response, err := ReceiveWrite(stream)
	if err != nil {
		return nil, 0, err
	}
	init := response.GetInitResponse()
	if init == nil {
		return nil, 0, ErrNoInit
	}
	return stream, init.GetLastSeqNo(), nil
}

// SendWrite sends a message. If the stream has ended, it returns the cause. It must not be called
// concurrently with a receive.
func SendWrite(stream Ydb_Topic_V1.TopicService_StreamWriteClient, msg *Ydb_Topic.StreamWriteMessage_FromClient) error {
	err := stream.Send(msg)
	if !errors.Is(err, io.EOF) {
		return err
	}

	// Skip the responses to earlier requests, to reach the error that ended the stream.
	for {
		if _, cause := ReceiveWrite(stream); cause != nil {
			return cause
		}
	}
}

// ReceiveWrite returns the next response, and an *Error if its status is not SUCCESS.
func ReceiveWrite(stream Ydb_Topic_V1.TopicService_StreamWriteClient) (*Ydb_Topic.StreamWriteMessage_FromServer, error) {
	msg, err := stream.Recv()
	if err != nil {
		return nil, err
	}
	return msg, Check(msg.GetStatus(), msg.GetIssues())
}

const reserveHeader = "x-sqsgate-reserve"

// Reserve selects how much of the embedded topic server's spare disk space a write session may use. The values are sent to
// the server.
type Reserve string

const (
	// ReserveShared is for writes that may free their space only much later. They leave room for those of ReserveUrgent.
	ReserveShared Reserve = "shared"
	// ReserveUrgent is for writes that free their space at once.
	ReserveUrgent Reserve = "urgent"
)

// WithReserve returns a context whose new write sessions may use a bounded part of the disk space that the embedded topic
// server keeps free. Use it only after [DiskFull], and only for writes that let the server remove as much as they add.
// Such a session must have one request in flight at a time, because a small request can succeed after a large one has failed.
func WithReserve(ctx context.Context, part Reserve) context.Context {
	return metadata.AppendToOutgoingContext(ctx, reserveHeader, string(part))
}

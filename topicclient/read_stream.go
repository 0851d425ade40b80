package topicclient

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	topicapi "sqsgate/internal/ydb"
)

type (
	readStream = Ydb_Topic_V1.TopicService_StreamReadClient
	fromClient = Ydb_Topic.StreamReadMessage_FromClient
	fromServer = Ydb_Topic.StreamReadMessage_FromServer
)

// openStream opens a read session, which ends with ctx. Without partitions, it gets its part of the whole topic.
func (r *Reader) openStream(ctx context.Context, cancel func(), partitions []int64) (stream readStream, _ error) {
	host, _ := os.Hostname() // The process ID alone still helps an operator.
	init := &Ydb_Topic.StreamReadMessage_InitRequest{
		TopicsReadSettings:        []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: r.topic, PartitionIds: partitions}},
		Consumer:                  r.consumer.Name,
		ReaderName:                fmt.Sprintf("%s-pid-%d", host, os.Getpid()),
		AutoPartitioningSupport:   true,
		PartitionMaxInFlightBytes: uint64(r.inbox.window),
	}
	err := topicapi.Await(cancel, func() (err error) {
		if stream, err = r.topics.StreamRead(ctx, grpc.ForceCodecV2(readCodec{encoding.GetCodecV2(grpcproto.Name)})); err != nil {
			return err
		}
		_ = stream.Send(&fromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_InitRequest{InitRequest: init}}) // receive reports the cause.
		response, _, err := receive(stream)
		if err == nil && response.GetInitResponse() == nil {
			return topicapi.ErrNoInit
		}
		return err
	})
	return stream, err
}

// receive returns the server's next message, and separately its read response, if it is one.
func receive(stream readStream) (*fromServer, readResponse, error) {
	var m serverMessage
	if err := stream.RecvMsg(&m); err != nil {
		return nil, readResponse{}, err
	}
	return &m.rest, m.data, topicapi.Check(m.rest.GetStatus(), m.rest.GetIssues())
}

// serverMessage is a message of the server, whose read response is decoded apart.
type serverMessage struct {
	data readResponse
	rest fromServer
}

// readCodec decodes a serverMessage from a reused buffer. The protobuf codec would first copy all its bytes to the heap.
type readCodec struct{ encoding.CodecV2 }

//nolint:gochecknoglobals // Unlike a buffer in each session, a pool is freed when no backlog is read.
var responseBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Name is empty, which leaves the content type as it is.
func (readCodec) Name() string { return "" }

func (readCodec) Unmarshal(data mem.BufferSlice, into any) error {
	buffer, _ := responseBuffers.Get().(*[]byte)
	defer responseBuffers.Put(buffer)
	*buffer = slices.Grow((*buffer)[:0], data.Len())[:data.Len()]
	data.CopyTo(*buffer)

	m, _ := into.(*serverMessage) // Only receive calls RecvMsg.
	response, rest, err := cutReadResponse(*buffer)
	if err != nil {
		return err
	}
	m.data = response
	return proto.Unmarshal(rest, &m.rest)
}

// startResponse lets the partition begin after the finished messages. It has no commit offset, because YDB never
// acknowledges that one.
func startResponse(a *assignment) *fromClient {
	response := &Ydb_Topic.StreamReadMessage_StartPartitionSessionResponse{PartitionSessionId: a.id}
	if a.finished > a.committed {
		response.ReadOffset = new(a.finished)
	}
	return &fromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StartPartitionSessionResponse{StartPartitionSessionResponse: response}}
}

func stopResponse(a *assignment) *fromClient {
	return &fromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StopPartitionSessionResponse{
		StopPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StopPartitionSessionResponse{PartitionSessionId: a.id, Graceful: true},
	}}
}

// commitRequest commits the finished messages. Each range starts at the acknowledged offset, because a commit that
// leaves a gap has no effect.
func commitRequest(assignments []*assignment) *fromClient {
	request := new(Ydb_Topic.StreamReadMessage_CommitOffsetRequest)
	for _, a := range assignments {
		request.CommitOffsets = append(request.CommitOffsets, &Ydb_Topic.StreamReadMessage_CommitOffsetRequest_PartitionCommitOffset{
			PartitionSessionId: a.id,
			Offsets:            []*Ydb_Topic.OffsetsRange{{Start: a.committed, End: a.finished}},
		})
	}
	return &fromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_CommitOffsetRequest{CommitOffsetRequest: request}}
}

package topicclient

import (
	"context"
	"fmt"
	"os"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	topicapi "sqsgate/internal/ydb"
)

type (
	readStream = Ydb_Topic_V1.TopicService_StreamReadClient
	fromClient = Ydb_Topic.StreamReadMessage_FromClient
	fromServer = Ydb_Topic.StreamReadMessage_FromServer
)

// openStream opens a read session, which ends with ctx. Without partitions, it gets its part of the whole topic.
func (r *Reader) openStream(ctx context.Context, cancel func(), partitions []int64) (stream readStream, _ error) {
	init := &Ydb_Topic.StreamReadMessage_InitRequest{
		TopicsReadSettings:        []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: r.topic, PartitionIds: partitions}},
		Consumer:                  r.consumer.Name,
		ReaderName:                sessionName(),
		AutoPartitioningSupport:   true,
		PartitionMaxInFlightBytes: uint64(r.inbox.window),
	}
	err := topicapi.Await(cancel, func() (err error) {
		if stream, err = r.topics.StreamRead(ctx); err != nil {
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

// sessionName returns the name by which an operator finds the process that holds a partition.
func sessionName() string {
	host, _ := os.Hostname() // The process ID alone still helps.
	return fmt.Sprintf("%s-pid-%d", host, os.Getpid())
}

// receive returns the server's next message, and separately its read response, if it is one.
func receive(stream readStream) (*fromServer, readResponse, error) {
	var undecoded emptypb.Empty // All fields are unknown to it, so it keeps their bytes.
	if err := stream.RecvMsg(&undecoded); err != nil {
		return nil, readResponse{}, err
	}
	data, rest, err := cutReadResponse(undecoded.ProtoReflect().GetUnknown())
	if err != nil {
		return nil, readResponse{}, err
	}
	response := new(fromServer)
	if err := proto.Unmarshal(rest, response); err != nil {
		return nil, readResponse{}, err
	}
	return response, data, topicapi.Check(response.GetStatus(), response.GetIssues())
}

func creditRequest(bytes int64) *fromClient {
	return &fromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_ReadRequest{
		ReadRequest: &Ydb_Topic.StreamReadMessage_ReadRequest{BytesSize: bytes},
	}}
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

func statusRequest(a *assignment) *fromClient {
	return &fromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_PartitionSessionStatusRequest{
		PartitionSessionStatusRequest: &Ydb_Topic.StreamReadMessage_PartitionSessionStatusRequest{PartitionSessionId: a.id},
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

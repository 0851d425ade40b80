package testserver

import (
	"context"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

// Write stores records in a partition as a Topic API writer does, one in each request. The producer ID may be empty.
// Sequence numbers begin at 1 in every call.
func Write(t testing.TB, conn *ydb.Conn, path string, partition int64, producer string, records ...codec.Record) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	stream, err := conn.Topics().StreamWrite(ctx)
	testcheck.Must(t, err)
	exchange := func(request *Ydb_Topic.StreamWriteMessage_FromClient) {
		t.Helper()
		testcheck.Must(t, stream.Send(request))
		response, err := stream.Recv()
		testcheck.Must(t, err)
		testcheck.Must(t, ydb.Check(response.GetStatus(), response.GetIssues()))
	}

	exchange(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_InitRequest{InitRequest: &Ydb_Topic.StreamWriteMessage_InitRequest{
			Path: path, ProducerId: producer,
			Partitioning: &Ydb_Topic.StreamWriteMessage_InitRequest_PartitionId{PartitionId: partition},
		}},
	})
	for i, r := range records {
		exchange(writeRequest(int64(i+1), r))
	}
}

func writeRequest(seqNo int64, r codec.Record) *Ydb_Topic.StreamWriteMessage_FromClient {
	data := &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{SeqNo: seqNo, CreatedAt: timestamppb.Now(), Data: r.Data}
	for _, item := range r.Metadata {
		data.MetadataItems = append(data.MetadataItems, &Ydb_Topic.MetadataItem{Key: item.Key, Value: item.Value})
	}

	return &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec: r.Codec, Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{data},
		}},
	}
}

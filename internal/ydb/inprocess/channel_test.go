package inprocess

import (
	"context"
	"sync"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
)

func writeRequest(data []byte) *Ydb_Topic.StreamWriteMessage_FromClient {
	request := &Ydb_Topic.StreamWriteMessage_WriteRequest{Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{{Data: data}}}
	return &Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: request}}
}

func TestHandOverSharesWithoutCopying(t *testing.T) {
	in := writeRequest([]byte("body"))
	out := &Ydb_Topic.StreamWriteMessage_FromClient{}
	if err := (handOver{}).Copy(out, in); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(in, out) {
		t.Errorf("got %v, want %v", out, in)
	}
	if &in.GetWriteRequest().GetMessages()[0].GetData()[0] != &out.GetWriteRequest().GetMessages()[0].GetData()[0] {
		t.Error("the data was copied")
	}
	if err := (handOver{}).Copy(&emptypb.Empty{}, &emptypb.Empty{}); err != nil {
		t.Errorf("empty message: %v", err)
	}
	if err := (handOver{}).Copy(&emptypb.Empty{}, in); err == nil {
		t.Error("a message of another type was taken")
	}
}

// One message may go to many receivers that each inspect it through reflection, which writes the
// message state. The test is meaningful under -race.
func TestHandOverOneMessageToMany(t *testing.T) {
	in := writeRequest([]byte("body"))
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			out := &Ydb_Topic.StreamWriteMessage_FromClient{}
			if err := (handOver{}).Copy(out, in); err != nil {
				t.Error(err)
			}
			_ = proto.Size(out) // for its effect on the state
			_ = in.String()
		})
	}
	wg.Wait()
}

// The handler must finish before its caller begins to wait, which takes many calls.
func TestCancelledCallReportsItsCancellation(t *testing.T) {
	channel := NewChannel()
	grpc_health_v1.RegisterHealthServer(channel, health.NewServer())
	client := grpc_health_v1.NewHealthClient(channel)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	for range 100_000 {
		if _, err := client.Check(ctx, &grpc_health_v1.HealthCheckRequest{}); err != nil && status.Code(err) != codes.Canceled {
			t.Fatalf("got %v, want the code Canceled", err)
		}
	}
}

package ydb_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/internal/ydb"
)

// endingClient opens read streams whose Send returns io.EOF once ended is set. A gRPC stream does that as soon as it
// has seen its end, but a stream in process may still accept a request.
type endingClient struct {
	Ydb_Topic_V1.TopicServiceClient
	ended atomic.Bool
}

func (c *endingClient) StreamRead(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamReadClient, error) {
	stream, err := c.TopicServiceClient.StreamRead(ctx, opts...)
	return endingStream{TopicService_StreamReadClient: stream, client: c}, err
}

type endingStream struct {
	Ydb_Topic_V1.TopicService_StreamReadClient
	client *endingClient
}

func (s endingStream) Send(request *Ydb_Topic.StreamReadMessage_FromClient) error {
	if s.client.ended.Load() {
		return io.EOF
	}
	return s.TopicService_StreamReadClient.Send(request)
}

func TestReaderReportsARejectionThatPrecedesItsRequest(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.control.Fail("StreamRead", 1, Ydb.StatusIds_UNAUTHORIZED)
		client := &endingClient{TopicServiceClient: f.conn.Topics()}
		client.ended.Store(true)

		_, err := ydb.OpenReader(t.Context(), client, ydb.ReadRequest{Path: topic})
		if !ydb.Is(err, Ydb.StatusIds_UNAUTHORIZED) {
			t.Errorf("got %v, want the server's status UNAUTHORIZED", err)
		}
	})
}

func TestReaderReportsAnEndThatPrecedesItsOffset(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		client := &endingClient{TopicServiceClient: f.conn.Topics()}
		endSession := func() (int64, error) {
			f.control.KillSessions(topic)
			client.ended.Store(true)
			return 0, nil
		}

		r, err := ydb.OpenReader(t.Context(), client, ydb.ReadRequest{Path: topic, AwaitOffset: endSession})
		if err == nil {
			defer r.Close()
			_, _, err = r.Read()
		}
		if !ydb.Is(err, Ydb.StatusIds_UNAVAILABLE) {
			t.Errorf("got %v, want the server's status UNAVAILABLE", err)
		}
	})
}

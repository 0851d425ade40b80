package journal_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// splitting is a server that acknowledges one message for each value sent on pass.
type splitting struct {
	Ydb_Topic_V1.TopicServiceClient
	pass chan struct{}
}

func (s *splitting) StreamWrite(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamWriteClient, error) {
	stream, err := s.TopicServiceClient.StreamWrite(ctx, opts...)
	return &splitStream{TopicService_StreamWriteClient: stream, of: s}, err
}

type splitStream struct {
	Ydb_Topic_V1.TopicService_StreamWriteClient
	of   *splitting
	left []*Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck
}

// Context hides the stream's ydb.Direct, which would bypass Recv.
func (s *splitStream) Context() context.Context {
	return withoutValues{s.TopicService_StreamWriteClient.Context()}
}

type withoutValues struct{ context.Context } //nolint:containedctx // it is a context

func (withoutValues) Value(any) any { return nil }

func (s *splitStream) Recv() (*Ydb_Topic.StreamWriteMessage_FromServer, error) {
	if len(s.left) == 0 {
		m, err := s.TopicService_StreamWriteClient.Recv()
		if s.left = m.GetWriteResponse().GetAcks(); err != nil || len(s.left) == 0 {
			return m, err
		}
	}
	select {
	case <-s.of.pass:
	case <-s.Context().Done():
		return nil, s.Context().Err()
	}
	ack := s.left[0]
	s.left = s.left[1:]
	return &Ydb_Topic.StreamWriteMessage_FromServer{
		Status: Ydb.StatusIds_SUCCESS,
		ServerMessage: &Ydb_Topic.StreamWriteMessage_FromServer_WriteResponse{
			WriteResponse: &Ydb_Topic.StreamWriteMessage_WriteResponse{
				Acks: []*Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck{ack},
			},
		},
	}, nil
}

// An append is durable with its last acknowledgement, however many responses carry them, and none of
// them counts for the next append.
func TestSplitAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := testserver.Start(t, topicd.Options{}).Conn
		const path = "/local/sqsgate/journal"
		topics := journal.Topics{Topics: conn.Topics(), Scheme: conn.Scheme()}
		_, err := topics.Ensure(t.Context(), path, 1, nil)
		testcheck.Must(t, err)

		split := &splitting{TopicServiceClient: conn.Topics(), pass: make(chan struct{}, 1)}
		var acks []journal.Ack
		split.pass <- struct{}{} // acknowledges the Epoch record
		log, _, err := journal.Open(t.Context(), journal.Options{
			Topics: split, Path: path, Key: journal.Key{Incarnation: 1},
			Acked: func(a journal.Ack) { acks = append(acks, a) },
		})
		testcheck.Must(t, err)
		defer log.Close()

		ops := make([]lease.Op, 20_001) // three records
		for i := range ops {
			ops[i] = lease.Op{Kind: lease.OpDelete, Offset: int64(2 * i), Count: 1}
		}
		snapshot := make([]byte, 1<<20) // more than one record
		offset := int64(1)
		for range 2 {
			before := len(acks)
			testcheck.Must(t, log.Append(0, ops, snapshot))
			records := int64(0)
			for ; len(acks) == before; records++ {
				if records > 100 {
					t.Fatal("the append was not acknowledged")
				}
				split.pass <- struct{}{}
				synctest.Wait()
			}
			ack := acks[before]
			if ack.Err != nil || ack.SnapshotOffset != offset+3 {
				t.Fatalf("append at %d: acknowledged as %+v", offset, ack)
			}
			offset += records
			if end := logEnd(t, conn.Topics(), path); end != offset {
				t.Fatalf("acknowledged at %d of %d records", offset, end)
			}
		}
	})
}

func logEnd(t *testing.T, topics Ydb_Topic_V1.TopicServiceClient, path string) int64 {
	t.Helper()
	resp, err := topics.DescribeTopic(t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: path, IncludeStats: true})
	testcheck.Must(t, err)
	var result Ydb_Topic.DescribeTopicResult
	testcheck.Must(t, resp.GetOperation().GetResult().UnmarshalTo(&result))
	return result.GetPartitions()[0].GetPartitionStats().GetPartitionOffsets().GetEnd()
}

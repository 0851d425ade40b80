package ydb

import (
	"errors"
	"io"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/internal/ydb/inprocess"
)

// taker is a topic service whose write stream accepts every other offered message, and receives the
// rest on the stream.
type taker struct {
	Ydb_Topic_V1.UnimplementedTopicServiceServer
	got chan int64
}

func (s *taker) StreamWrite(stream Ydb_Topic_V1.TopicService_StreamWriteServer) error {
	direct, ok := grpc.ServerTransportStreamFromContext(stream.Context()).(interface {
		Take(f func(m any) bool)
		Offer(m any) bool
	})
	if !ok {
		return errors.New("no short way")
	}
	offers := 0
	direct.Take(func(m any) bool {
		offers++
		if offers%2 == 0 {
			return false
		}
		s.got <- seqOf(m)
		return true
	})
	if err := stream.Send(&Ydb_Topic.StreamWriteMessage_FromServer{}); err != nil {
		return err
	}
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		s.got <- seqOf(m)
	}
}

func seqOf(m any) int64 {
	return m.(*Ydb_Topic.StreamWriteMessage_FromClient).GetWriteRequest().GetMessages()[0].GetSeqNo() //nolint:errcheck // nothing else is sent
}

// Offered and sent messages arrive in order, each exactly once.
func TestDirectKeepsTheOrder(t *testing.T) {
	s := &taker{got: make(chan int64, 1000)}
	c := InProcess("/local", inprocess.NewChannel(), func(r grpc.ServiceRegistrar) { Ydb_Topic_V1.RegisterTopicServiceServer(r, s) })
	stream, err := c.Topics().StreamWrite(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	direct := DirectOf(stream)
	if direct == nil {
		t.Fatal("the server takes messages, and the client does not know")
	}
	taken := 0
	for seq := range int64(1000) {
		m := writeRequest(nil)
		m.GetWriteRequest().GetMessages()[0].SeqNo = seq
		if direct.Offer(m) {
			taken++
		} else if err := stream.Send(m); err != nil {
			t.Fatal(err)
		}
	}
	for want := range int64(1000) {
		if got := <-s.got; got != want {
			t.Fatalf("message %d came when %d was due", got, want)
		}
	}
	if taken == 0 {
		t.Error("nothing was handed over")
	}
	if err := stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
		t.Errorf("the stream ended with %v", err)
	}
}

// A server that does not use Direct receives its messages on the stream.
func TestNoDirectWithoutTake(t *testing.T) {
	c := InProcess("/local", inprocess.NewChannel(), (&server{}).register)
	stream, err := c.Topics().StreamWrite(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if DirectOf(stream) != nil {
		t.Error("there is a short way to a server that takes nothing by it")
	}
}

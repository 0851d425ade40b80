package ydb_test

import (
	"io"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// endedWriteStream is a stream that the server has ended, with responses that the client has not read.
type endedWriteStream struct {
	Ydb_Topic_V1.TopicService_StreamWriteClient
	unread []Ydb.StatusIds_StatusCode
}

func (*endedWriteStream) Send(*Ydb_Topic.StreamWriteMessage_FromClient) error { return io.EOF }

func (s *endedWriteStream) Recv() (*Ydb_Topic.StreamWriteMessage_FromServer, error) {
	if len(s.unread) == 0 {
		return nil, io.EOF
	}
	response := &Ydb_Topic.StreamWriteMessage_FromServer{Status: s.unread[0]}
	s.unread = s.unread[1:]
	return response, nil
}

func TestSendWriteFindsTheCauseBehindUnreadResponses(t *testing.T) {
	stream := &endedWriteStream{unread: []Ydb.StatusIds_StatusCode{Ydb.StatusIds_SUCCESS, Ydb.StatusIds_OVERLOADED}}
	if err := ydb.SendWrite(stream, new(Ydb_Topic.StreamWriteMessage_FromClient)); !ydb.Is(err, Ydb.StatusIds_OVERLOADED) {
		t.Errorf("got %v, want the server's status OVERLOADED", err)
	}
}

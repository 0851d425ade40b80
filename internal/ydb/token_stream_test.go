package ydb

import (
	"slices"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// scriptedStream records the token of each sent message, "" for other messages.
type scriptedStream struct {
	grpc.ClientStream
	sent      []string
	responses []proto.Message
}

func (s *scriptedStream) SendMsg(m any) error {
	if m, ok := m.(interface {
		GetUpdateTokenRequest() *Ydb_Topic.UpdateTokenRequest
	}); ok {
		s.sent = append(s.sent, m.GetUpdateTokenRequest().GetToken())
	}
	return nil
}

func (s *scriptedStream) RecvMsg(m any) error {
	if m, ok := m.(proto.Message); ok {
		proto.Reset(m)
		proto.Merge(m, s.responses[0])
		s.responses = s.responses[1:]
	}
	return nil
}

func TestWriteSessionUpdatesOneTokenAtATime(t *testing.T) {
	type response = Ydb_Topic.StreamWriteMessage_FromServer
	other := &response{Status: Ydb.StatusIds_SUCCESS}
	updated := &response{Status: Ydb.StatusIds_SUCCESS, ServerMessage: &Ydb_Topic.StreamWriteMessage_FromServer_UpdateTokenResponse{
		UpdateTokenResponse: &Ydb_Topic.UpdateTokenResponse{},
	}}
	k, inner := &tokenKeeper{}, &scriptedStream{responses: []proto.Message{other, other, updated, other}}
	stream := k.withTokenUpdates(inner, Ydb_Topic_V1.TopicService_StreamWrite_FullMethodName, new("a"))
	send := func(when string, want ...string) {
		t.Helper()
		inner.sent = nil
		if err := stream.SendMsg(writeRequest(nil)); err != nil || !slices.Equal(inner.sent, want) {
			t.Errorf("%s: sent %q (%v), want %q", when, inner.sent, err, want)
		}
	}
	receive := func() {
		t.Helper()
		if m := new(response); stream.RecvMsg(m) != nil || !proto.Equal(m, other) {
			t.Errorf("received %v", m)
		}
	}
	k.token.Store(new("b"))
	send("before the init response", "")
	receive()
	send("after the init response", "b", "")
	k.token.Store(new("c"))
	receive()
	send("with an update in flight", "")
	receive()
	send("after the update's response", "c", "")
	send("with the same token", "")
}

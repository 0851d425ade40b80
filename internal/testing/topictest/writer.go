package topictest

import (
	"errors"
	"io"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Issue"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// writer is a write session.
type writer struct {
	s      *subject
	stream Ydb_Topic_V1.TopicService_StreamWriteClient
	init   *Ydb_Topic.StreamWriteMessage_InitResponse
	status Ydb.StatusIds_StatusCode  // status of the first response
	issues []*Ydb_Issue.IssueMessage // of the first response
}

func (s *subject) open(change func(*Ydb_Topic.StreamWriteMessage_InitRequest)) *writer {
	s.Helper()
	stream, err := s.topics.StreamWrite(s.ctx)
	if err != nil {
		s.Fatal(err)
	}
	init := &Ydb_Topic.StreamWriteMessage_InitRequest{Path: s.path}
	if change != nil {
		change(init)
	}
	w := &writer{s: s, stream: stream}
	w.send(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_InitRequest{InitRequest: init},
	})
	m := w.recv()
	w.init = m.GetInitResponse()
	w.status = m.GetStatus()
	w.issues = m.GetIssues()
	return w
}

// producer opens a session to partition 0.
func (s *subject) producer(id string) *writer {
	s.Helper()
	return s.mustOpen(toPartition(id, 0))
}

// toPartition sets the producer ID and the partition of a session.
func toPartition(producer string, partition int64) func(*writeInit) {
	return func(i *writeInit) {
		i.ProducerId = producer
		i.Partitioning = &Ydb_Topic.StreamWriteMessage_InitRequest_PartitionId{PartitionId: partition}
	}
}

// mustOpen opens a session. Like a gateway, it tries again after OVERLOADED and UNAVAILABLE, which YDB returns while
// a node has not yet received a new list of partitions.
func (s *subject) mustOpen(change func(*writeInit)) *writer {
	s.Helper()
	var w *writer
	s.await("a write session", func() bool {
		s.Helper()
		w = s.open(change)
		return w.status != Ydb.StatusIds_OVERLOADED && w.status != Ydb.StatusIds_UNAVAILABLE
	})
	if w.init == nil {
		s.Fatalf("a write session was rejected with %v: %v", w.status, w.issues)
	}
	return w
}

func (w *writer) send(m *Ydb_Topic.StreamWriteMessage_FromClient) {
	w.s.Helper()
	if err := w.stream.Send(m); err != nil && !errors.Is(err, io.EOF) {
		w.s.Fatal(err)
	}
}

func (w *writer) recv() *Ydb_Topic.StreamWriteMessage_FromServer {
	w.s.Helper()
	m, err := w.stream.Recv()
	if err != nil {
		w.s.Fatal(err)
	}
	return m
}

type outgoing = Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData

func msg(seqNo int64, data string) *outgoing { return &outgoing{SeqNo: seqNo, Data: []byte(data)} }

func (w *writer) request(codec int32, msgs ...*outgoing) {
	w.s.Helper()
	w.send(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{
			WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: codec, Messages: msgs},
		},
	})
}

type ack = Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck

func (w *writer) write(msgs ...*outgoing) []*ack {
	w.s.Helper()
	return w.response(msgs...).GetAcks()
}

// response writes the messages in one request, and returns its response.
func (w *writer) response(msgs ...*outgoing) *Ydb_Topic.StreamWriteMessage_WriteResponse {
	w.s.Helper()
	w.request(int32(Ydb_Topic.Codec_CODEC_RAW), msgs...)
	m := w.recv()
	if m.GetWriteResponse() == nil {
		w.s.Fatalf("a write answered %v", m)
	}
	return m.GetWriteResponse()
}

func (w *writer) ends(want Ydb.StatusIds_StatusCode) {
	w.s.Helper()
	if m := w.recv(); m.GetStatus() != want {
		w.s.Fatalf("got %v, want the end with %v", m, want)
	}
	if _, err := w.stream.Recv(); !errors.Is(err, io.EOF) {
		w.s.Errorf("the stream goes on after its end: %v", err)
	}
}

// fill writes the messages 1 to n to partition 0 with a dedicated producer.
func (s *subject) fill(n int) {
	s.Helper()
	s.put(n, 0)
}

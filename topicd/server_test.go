package topicd

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/fullstorydev/grpchan/inprocgrpc"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testenv"
	"sqsgate/internal/testing/testsize"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	goleak.VerifyTestMain(m)
}

// testServer is a server on a free port of the loopback, with a raw client.
type testServer struct {
	*Server
	addr   string
	client Ydb_Topic_V1.TopicServiceClient
	conn   *grpc.ClientConn
	stop   func() // closes client and server; also done at the end of the test

	mu   sync.Mutex
	keep []any // keeps streams alive, because their finalizers must not run in a bubble
}

func (ts *testServer) hold(stream any) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.keep = append(ts.keep, stream)
}

// newServer starts a server and closes it at the end of the test. Its store is in memory unless o names a place.
// The tests of this package cannot use internal/testing/testserver, which imports it.
func newServer(tb testing.TB, o Options) *Server {
	tb.Helper()
	testsize.LimitVirtualTime(tb)

	if o.FS == nil && o.DataDir == "" {
		o.FS = vfs.NewMem()
	}
	s, err := New(o)
	testcheck.Must(tb, err)
	tb.Cleanup(func() {
		if err := s.Close(); err != nil {
			tb.Error(err)
		}
	})
	return s
}

// inProcess returns a server with a client that shares its messages.
func inProcess(s *Server) *testServer {
	ch := new(inprocgrpc.Channel).WithCloner(sharing{})
	s.Register(ch)
	return &testServer{Server: s, client: Ydb_Topic_V1.NewTopicServiceClient(ch)}
}

// start returns a new server with a client on a loopback port.
func start(tb testing.TB, o Options) *testServer {
	tb.Helper()
	lis, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", "127.0.0.1:0")
	testcheck.Must(tb, err)
	return startOn(tb, o, lis, lis.Addr().String())
}

// startInMemory is like start, but its connections are in memory, so that it can run in a synctest bubble.
func startInMemory(tb testing.TB, o Options) (*testServer, *bufconn.Listener) {
	tb.Helper()
	lis := bufconn.Listen(64 << 10)
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }
	return startOn(tb, o, tcpListener{lis}, "passthrough:///memory", grpc.WithContextDialer(dial)), lis
}

// tcpListener gives its connections a TCP address, so that the server treats their calls as network calls.
type tcpListener struct{ net.Listener }

func (l tcpListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return tcpConn{conn}, nil
}

type tcpConn struct{ net.Conn }

func (tcpConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

// startOn returns a new server on a listener, with a client that connects to target.
func startOn(tb testing.TB, o Options, lis net.Listener, target string, dialing ...grpc.DialOption) *testServer {
	tb.Helper()
	s := newServer(tb, o)
	served := make(chan error, 1)
	go func() { served <- s.Serve(lis) }()
	dialing = append(dialing,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30)))
	conn, err := grpc.NewClient(target, dialing...)
	if err != nil {
		tb.Fatal(err)
	}
	stopped := false
	ts := &testServer{Server: s, addr: lis.Addr().String(), client: Ydb_Topic_V1.NewTopicServiceClient(conn), conn: conn}
	ts.stop = func() {
		if stopped {
			return
		}
		stopped = true
		if err := errors.Join(conn.Close(), s.Close(), <-served); err != nil {
			tb.Error(err)
		}
	}
	tb.Cleanup(ts.stop)
	return ts
}

// call is any unary response.
type call interface {
	GetOperation() *Ydb_Operations.Operation
}

func wantStatus(tb testing.TB, want Ydb.StatusIds_StatusCode) func(call, error) *Ydb_Operations.Operation {
	return func(res call, err error) *Ydb_Operations.Operation {
		tb.Helper()
		if err != nil {
			tb.Fatalf("the call failed: %v", err)
		}
		op := res.GetOperation()
		if !op.GetReady() || op.GetStatus() != want {
			tb.Fatalf("status %v, want %v; issues %v", op.GetStatus(), want, op.GetIssues())
		}
		return op
	}
}

func (ts *testServer) createTopic(tb testing.TB, path string, partitions int64, consumers ...string) {
	tb.Helper()
	req := &Ydb_Topic.CreateTopicRequest{
		Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions},
	}
	for _, c := range consumers {
		req.Consumers = append(req.Consumers, &Ydb_Topic.Consumer{Name: c})
	}
	res, err := ts.client.CreateTopic(tb.Context(), req)
	wantStatus(tb, Ydb.StatusIds_SUCCESS)(res, err)
}

func (ts *testServer) describe(tb testing.TB, path string) *Ydb_Topic.DescribeTopicResult {
	tb.Helper()
	res, err := ts.client.DescribeTopic(tb.Context(), &Ydb_Topic.DescribeTopicRequest{Path: path, IncludeStats: true, IncludeLocation: true})
	op := wantStatus(tb, Ydb.StatusIds_SUCCESS)(res, err)
	out := new(Ydb_Topic.DescribeTopicResult)
	if err := op.GetResult().UnmarshalTo(out); err != nil {
		tb.Fatal(err)
	}
	return out
}

func (ts *testServer) describeConsumer(tb testing.TB, path, consumer string) *Ydb_Topic.DescribeConsumerResult {
	tb.Helper()
	res, err := ts.client.DescribeConsumer(tb.Context(), &Ydb_Topic.DescribeConsumerRequest{Path: path, Consumer: consumer, IncludeStats: true})
	op := wantStatus(tb, Ydb.StatusIds_SUCCESS)(res, err)
	out := new(Ydb_Topic.DescribeConsumerResult)
	if err := op.GetResult().UnmarshalTo(out); err != nil {
		tb.Fatal(err)
	}
	return out
}

// writer is a raw write session.
type writer struct {
	tb     testing.TB
	stream Ydb_Topic_V1.TopicService_StreamWriteClient
	init   *Ydb_Topic.StreamWriteMessage_InitResponse
}

func partitionID(id int64) *Ydb_Topic.StreamWriteMessage_InitRequest_PartitionId {
	return &Ydb_Topic.StreamWriteMessage_InitRequest_PartitionId{PartitionId: id}
}

// openWriter sends the init request and returns the first response.
func (ts *testServer) openWriter(tb testing.TB, init *Ydb_Topic.StreamWriteMessage_InitRequest) (*writer, *Ydb_Topic.StreamWriteMessage_FromServer) {
	tb.Helper()
	stream, err := ts.client.StreamWrite(tb.Context())
	if err != nil {
		tb.Fatal(err)
	}
	ts.hold(stream)
	w := &writer{tb: tb, stream: stream}
	w.send(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_InitRequest{InitRequest: init},
	})
	m := w.recv()
	w.init = m.GetInitResponse()
	return w, m
}

func (ts *testServer) mustWriter(tb testing.TB, path, producer string, partition int64) *writer {
	tb.Helper()
	w, m := ts.openWriter(tb, &Ydb_Topic.StreamWriteMessage_InitRequest{
		Path: path, ProducerId: producer, Partitioning: partitionID(partition),
	})
	if m.GetStatus() != Ydb.StatusIds_SUCCESS || w.init == nil {
		tb.Fatalf("init answered %v", m)
	}
	return w
}

func (w *writer) send(m *Ydb_Topic.StreamWriteMessage_FromClient) {
	w.tb.Helper()
	// If the server has ended the stream, the next receive returns the cause.
	if err := w.stream.Send(m); err != nil && !errors.Is(err, io.EOF) {
		w.tb.Fatal(err)
	}
}

func (w *writer) recv() *Ydb_Topic.StreamWriteMessage_FromServer {
	w.tb.Helper()
	m, err := recvInTime(w.tb, w.stream.Recv)
	if err != nil {
		w.tb.Fatal(err)
	}
	return m
}

func (w *writer) request(codec int32, msgs ...*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData) {
	w.tb.Helper()
	w.send(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{
			WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: codec, Messages: msgs},
		},
	})
}

func message(seqNo int64, data string) *Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData {
	return &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{SeqNo: seqNo, Data: []byte(data)}
}

// write writes one message and returns its ack.
func (w *writer) write(seqNo int64, data string) *Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck {
	w.tb.Helper()
	w.request(1, message(seqNo, data))
	return w.acks()[0]
}

func (w *writer) acks() []*Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck {
	w.tb.Helper()
	m := w.recv()
	res := m.GetWriteResponse()
	if m.GetStatus() != Ydb.StatusIds_SUCCESS || res == nil {
		w.tb.Fatalf("write answered %v", m)
	}
	if res.GetWriteStatistics().GetPersistingTime() == nil {
		w.tb.Fatal("write statistics are missing")
	}
	return res.GetAcks()
}

// reader is a raw read session.
type reader struct {
	tb     testing.TB
	stream Ydb_Topic_V1.TopicService_StreamReadClient
	id     string
}

func (ts *testServer) openReader(tb testing.TB, init *Ydb_Topic.StreamReadMessage_InitRequest) (*reader, *Ydb_Topic.StreamReadMessage_FromServer) {
	tb.Helper()
	return ts.openReaderContext(tb.Context(), tb, init)
}

func (ts *testServer) openReaderContext(ctx context.Context, tb testing.TB, init *Ydb_Topic.StreamReadMessage_InitRequest) (*reader, *Ydb_Topic.StreamReadMessage_FromServer) {
	tb.Helper()
	stream, err := ts.client.StreamRead(ctx)
	if err != nil {
		tb.Fatal(err)
	}
	ts.hold(stream)
	r := &reader{tb: tb, stream: stream}
	r.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_InitRequest{InitRequest: init},
	})
	m := r.recv()
	r.id = m.GetInitResponse().GetSessionId()
	return r, m
}

func (ts *testServer) mustReader(tb testing.TB, path, consumer string, partitions ...int64) *reader {
	tb.Helper()
	r, m := ts.openReader(tb, &Ydb_Topic.StreamReadMessage_InitRequest{
		Consumer: consumer, ReaderName: "reader of " + tb.Name(),
		TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: path, PartitionIds: partitions}},
	})
	if m.GetStatus() != Ydb.StatusIds_SUCCESS || r.id == "" {
		tb.Fatalf("init answered %v", m)
	}
	return r
}

func (r *reader) send(m *Ydb_Topic.StreamReadMessage_FromClient) {
	r.tb.Helper()
	// If the server has ended the stream, the next receive returns the cause.
	if err := r.stream.Send(m); err != nil && !errors.Is(err, io.EOF) {
		r.tb.Fatal(err)
	}
}

func (r *reader) recv() *Ydb_Topic.StreamReadMessage_FromServer {
	r.tb.Helper()
	m, err := recvInTime(r.tb, r.stream.Recv)
	if err != nil {
		r.tb.Fatal(err)
	}
	return m
}

func (r *reader) credit(n int64) {
	r.tb.Helper()
	r.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_ReadRequest{
			ReadRequest: &Ydb_Topic.StreamReadMessage_ReadRequest{BytesSize: n},
		},
	})
}

func (r *reader) recvStart() *Ydb_Topic.StreamReadMessage_StartPartitionSessionRequest {
	r.tb.Helper()
	m := r.recv()
	if m.GetStartPartitionSessionRequest() == nil {
		r.tb.Fatalf("got %v, want a start request", m)
	}
	return m.GetStartPartitionSessionRequest()
}

func (r *reader) confirm(session int64, readOffset, commitOffset *int64) {
	r.tb.Helper()
	r.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_StartPartitionSessionResponse{
			StartPartitionSessionResponse: &Ydb_Topic.StreamReadMessage_StartPartitionSessionResponse{
				PartitionSessionId: session, ReadOffset: readOffset, CommitOffset: commitOffset,
			},
		},
	})
}

func (r *reader) commit(session, from, to int64) {
	r.tb.Helper()
	r.send(&Ydb_Topic.StreamReadMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_CommitOffsetRequest{
			CommitOffsetRequest: &Ydb_Topic.StreamReadMessage_CommitOffsetRequest{
				CommitOffsets: []*Ydb_Topic.StreamReadMessage_CommitOffsetRequest_PartitionCommitOffset{{
					PartitionSessionId: session, Offsets: []*Ydb_Topic.OffsetsRange{{Start: from, End: to}},
				}},
			},
		},
	})
}

// recvCommitted returns the offset of the next commit response.
func (r *reader) recvCommitted() int64 {
	r.tb.Helper()
	m := r.recv()
	if m.GetCommitOffsetResponse() == nil {
		r.tb.Fatalf("got %v, want a commit response", m)
	}
	return m.GetCommitOffsetResponse().GetPartitionsCommittedOffsets()[0].GetCommittedOffset()
}

// take reads n messages and renews the credit as it goes.
func (r *reader) take(n int) []*Ydb_Topic.StreamReadMessage_ReadResponse_MessageData {
	r.tb.Helper()
	var out []*Ydb_Topic.StreamReadMessage_ReadResponse_MessageData
	for len(out) < n {
		m := r.recv()
		res := m.GetReadResponse()
		if res == nil {
			r.tb.Fatalf("got %v, want data", m)
		}
		for _, p := range res.GetPartitionData() {
			for _, b := range p.GetBatches() {
				out = append(out, b.GetMessageData()...)
			}
		}
		r.credit(res.GetBytesSize())
	}
	return out
}

// Silent connections, such as those of port scanners and health checks, are closed before they could delay a
// shutdown beyond its grace period.
func TestSilentConnectionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, lis := startInMemory(t, Options{})
		c, err := lis.DialContext(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }() // nothing was written
		if err := c.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		// The server sends its HTTP/2 settings and then closes the connection.
		if _, err := io.Copy(io.Discard, c); os.IsTimeout(err) {
			t.Error("the connection is still open after a minute")
		}
	})
}

// recvInTime returns the next message of a stream, or ends the test if none arrives. A bubble would not report that
// deadlock, because the server's tickers keep its clock running.
func recvInTime[M any](tb testing.TB, recv func() (M, error)) (M, error) {
	tb.Helper()
	if _, isBenchmark := tb.(*testing.B); isBenchmark {
		return recv()
	}

	limit := 30 * time.Second
	if testcheck.InBubble() {
		limit = time.Hour // longer than any deliberate wait
	}

	var m M
	var err error
	received := make(chan struct{})
	go func() {
		defer close(received)
		m, err = recv() // The stream ends with the test.
	}()

	select {
	case <-received:
	case <-time.After(limit):
		tb.Fatalf("the stream was silent for %v, want a message", limit)
	}

	return m, err
}

package topicd

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/fullstorydev/grpchan/inprocgrpc"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd/internal/ingress"
)

// bubbled is a server in virtual time with in-memory connections.
func bubbled(t *testing.T, o Options) (*Server, *bufconn.Listener) {
	t.Helper()
	s := newServer(t, o)
	return s, serveInMemory(t, s)
}

// serveInMemory serves in-memory connections, and closes the server when the test ends.
func serveInMemory(t *testing.T, s *Server) *bufconn.Listener {
	t.Helper()
	lis := bufconn.Listen(1 << 20)
	served := make(chan error, 1)
	go func() { served <- s.Serve(lis) }()
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return lis
}

func dialMemory(t *testing.T, lis *bufconn.Listener) Ydb_Topic_V1.TopicServiceClient {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:memory", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return Ydb_Topic_V1.NewTopicServiceClient(conn)
}

// rawClient speaks HTTP/2 by hand.
type rawClient struct {
	net.Conn
	*http2.Framer
	t     *testing.T
	ended chan struct{} // closed when the server has closed the connection
}

func dialRaw(t *testing.T, lis *bufconn.Listener) *rawClient {
	t.Helper()
	conn, err := lis.DialContext(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	c := &rawClient{Conn: conn, Framer: http2.NewFramer(conn, conn), t: t, ended: make(chan struct{})}
	if _, err := io.WriteString(conn, http2.ClientPreface); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(c.ended)
		_, _ = io.Copy(io.Discard, conn)
	}()
	if err := c.WriteSettings(); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *rawClient) open(stream uint32, method string) error {
	var block bytes.Buffer
	enc := hpack.NewEncoder(&block)
	for _, f := range [][2]string{
		{":method", "POST"},
		{":scheme", "http"},
		{":path", method},
		{":authority", "memory"},
		{"content-type", "application/grpc"},
		{"te", "trailers"},
	} {
		if err := enc.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]}); err != nil {
			return err
		}
	}
	return c.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: block.Bytes(), EndHeaders: true})
}

// begin sends the start of a message with a declared length of n bytes.
func (c *rawClient) begin(stream uint32, n, sent int) error {
	data := make([]byte, 5+sent)
	binary.BigEndian.PutUint32(data[1:], uint32(n))
	for len(data) > 0 {
		part := data[:min(len(data), 1000)] // too small for the buffers that grpc pools
		if err := c.WriteData(stream, false, part); err != nil {
			return err
		}
		data = data[len(part):]
	}
	return nil
}

const writeMethod = "/Ydb.Topic.V1.TopicService/StreamWrite"

// A client that starts large requests and never finishes them is read only up to its share of the memory. If it
// makes no progress, its connection is closed. Other clients are served throughout.
func TestUnfinishedRequestsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		small := Options{FS: vfs.NewMem(), RequestBytes: 8 << 20} // New would reject this limit.
		s, err := openServer(small.withDefaults())
		testcheck.Must(t, err)
		lis := serveInMemory(t, s)
		client := dialMemory(t, lis)
		write := func(seqNo int64) {
			t.Helper()
			ts := &testServer{Server: s, client: client}
			w := ts.mustWriter(t, "t", "p", 0)
			w.write(seqNo, strings.Repeat("x", 1<<20))
			if err := w.stream.CloseSend(); err != nil {
				t.Fatal(err)
			}
		}
		res, err := client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "t"})
		wantStatus(t, Ydb.StatusIds_SUCCESS)(res, err)
		write(1)
		synctest.Wait()
		if used := s.ingress.Used(); used != 0 {
			t.Fatalf("%d bytes are counted when all requests are served", used)
		}
		bad := dialRaw(t, lis)
		sent := make(chan int, 1)
		go func() {
			n := 0
			for stream := uint32(1); stream < 200; stream += 2 {
				if bad.open(stream, writeMethod) != nil || bad.begin(stream, 60<<20, 500<<10) != nil {
					break
				}
				n++
			}
			sent <- n
		}()
		testcheck.Sleep(ingress.MaxPause / 2)
		if used := s.ingress.Used(); used < 4<<20 || used > 5<<20 {
			t.Errorf("%d MiB of unfinished requests are in memory, want 4", used>>20)
		}
		select {
		case <-bad.ended:
			t.Error("the connection is closed at once")
		default:
		}
		write(2)
		<-bad.ended
		if n := <-sent; n > 12 {
			t.Errorf("%d requests of half a megabyte were taken in", n)
		}
		write(3)
		synctest.Wait()
		if used := s.ingress.Used(); used != 0 {
			t.Errorf("%d bytes stay counted", used)
		}
	})
}

// The bytes of a call are released however it ends.
func TestIngressForgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, lis := bubbled(t, Options{StreamsPerConnection: 4})
		bad := dialRaw(t, lis)
		step := func(err error) {
			t.Helper()
			testcheck.Must(t, err)
			synctest.Wait()
		}
		step(bad.open(1, writeMethod))
		step(bad.begin(1, 1<<20, 100))
		if used := s.ingress.Used(); used != 105 {
			t.Errorf("%d bytes of an unfinished request are counted, want 105", used)
		}
		step(bad.WriteRSTStream(1, http2.ErrCodeCancel))
		step(bad.open(3, "/Ydb.Topic.V1.TopicService/NoSuchCall"))
		step(bad.begin(3, 1<<20, 100))
		step(bad.open(5, "nonsense"))
		step(bad.begin(5, 1<<20, 100))
		step(bad.open(7, writeMethod))
		step(bad.begin(7, 3, 3)) // invalid protobuf ends the call
		for stream := uint32(9); stream < 9+2*6; stream += 2 {
			step(bad.open(stream, writeMethod)) // two of them exceed the limit
			step(bad.begin(stream, 1<<20, 10))
		}
		if used := s.ingress.Used(); used != 4*15 {
			t.Errorf("%d bytes are counted of the streams that are open, want 60", used)
		}
		step(bad.Close())
		testcheck.Sleep(time.Second)
		if used := s.ingress.Used(); used != 0 {
			t.Errorf("%d bytes stay counted", used)
		}
	})
}

// The session limit applies to network clients, but not to in-process ones. Topic sessions leave room for coordination sessions.
func TestSessionLimit(t *testing.T) {
	ts := start(t, Options{Sessions: 2})
	ts.createTopic(t, "t", 1)
	ts.mustWriter(t, "t", "a", 0)
	w := ts.mustWriter(t, "t", "b", 0)
	if _, m := ts.openWriter(t, &writeInit{Path: "t", ProducerId: "c"}); m.GetStatus() != Ydb.StatusIds_OVERLOADED {
		t.Errorf("a third session: %v", m)
	}
	nodes := Ydb_Coordination_V1.NewCoordinationServiceClient(ts.conn)
	wantStatus(t, Ydb.StatusIds_SUCCESS)(nodes.CreateNode(t.Context(), &Ydb_Coordination.CreateNodeRequest{Path: "/local/node"}))
	connectNode(t.Context(), t, nodes, "session_start{path:'/local/node' timeout_millis:3000}").started()
	channel := new(inprocgrpc.Channel).WithCloner(sharing{})
	ts.Register(channel)
	inside := &testServer{Server: ts.Server, client: Ydb_Topic_V1.NewTopicServiceClient(channel)}
	inside.mustWriter(t, "t", "d", 0).write(1, "x")
	if err := w.stream.CloseSend(); err != nil {
		t.Fatal(err)
	}
	if _, err := recvInTime(w.tb, w.stream.Recv); !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	ts.mustWriter(t, "t", "e", 0)
}

package ydb_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testpipe"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const restoredTopic = "/local/orders"

// restorable is a topic server that keeps its address when it is restarted.
type restorable struct {
	*testserver.Server
	t        *testing.T
	disk     *vfs.MemFS
	listener atomic.Pointer[testpipe.Listener]
}

func newRestorable(t *testing.T) *restorable {
	t.Helper()
	s := &restorable{t: t, disk: vfs.NewCrashableMem()}
	s.Server = testserver.Start(t, topicd.Options{FS: s.disk})
	s.listen()
	resp, err := s.Conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: restoredTopic})
	testcheck.Must(t, ydb.Operation(resp.GetOperation(), err, nil))
	return s
}

func (s *restorable) listen() {
	s.listener.Store(testpipe.Listen())
	s.ListenOn(s.listener.Load())
}

func (s *restorable) snapshot() *vfs.MemFS { return s.disk.CrashClone(vfs.CrashCloneCfg{}) }

func (s *restorable) restartOn(disk *vfs.MemFS) {
	s.disk = disk
	s.Restart(disk)
}

// dial returns a connection that makes no calls of its own after the first.
func (s *restorable) dial() *ydb.Conn {
	s.t.Helper()
	conn, err := ydb.Dial(s.t.Context(), ydb.Options{
		DSN: "grpc://127.0.0.1:1/local", Balancer: ydb.BalancerSingle, ProbeInterval: time.Hour,
		Dial: func(ctx context.Context, _ string) (net.Conn, error) { return s.listener.Load().Dial(ctx) },
	})
	testcheck.Must(s.t, err)
	s.t.Cleanup(func() { testcheck.Must(s.t, conn.Close(context.WithoutCancel(s.t.Context()))) })
	testcheck.Must(s.t, conn.AwaitReady(s.t.Context(), time.Minute))
	return conn
}

func (s *restorable) write(conn *ydb.Conn, producer string) {
	s.t.Helper()
	testserver.Write(s.t, conn, restoredTopic, 0, producer, codec.Record{Codec: codec.Raw, Data: []byte("m")})
}

// wantLost checks a call and a session of each kind.
func (s *restorable) wantLost(conn *ydb.Conn, want bool) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	testcheck.Elapse(time.Second) // for the reconnect
	_, _, writeErr := ydb.OpenWriter(ctx, conn.Topics(), restoredTopic, 0, "late")
	reader, readErr := ydb.OpenReader(ctx, conn.Topics(), ydb.ReadRequest{Path: restoredTopic, Credit: 1 << 20})
	if readErr == nil {
		reader.Close()
	}
	_, callErr := conn.Topics().DescribeTopic(ctx, &Ydb_Topic.DescribeTopicRequest{Path: restoredTopic})
	for _, err := range []error{writeErr, readErr, callErr} {
		rejected := err != nil && ydb.Retryable(err) && strings.Contains(err.Error(), ydb.ErrDataLost.Error())
		if rejected != want || (err != nil && !want) {
			s.t.Errorf("got %v, want a retryable rejection: %v", err, want)
		}
	}
	lost := false
	select {
	case <-conn.DataLost():
		lost = true
	default:
	}
	if lost != want {
		s.t.Errorf("DataLost is closed: %v, want %v", lost, want)
	}
}

// Whichever way a connection has learned of a message, it cannot use a server that has lost the message, even after
// another writer has reused the offset.
func TestRestoreRejectsConnectionsThatKnowMore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newRestorable(t)
		idle := s.dial()
		writer := s.dial()
		describer := s.dial()
		reading := s.dial()
		reader, err := ydb.OpenReader(t.Context(), reading.Topics(), ydb.ReadRequest{Path: restoredTopic, Credit: 1 << 20})
		testcheck.Must(t, err)

		snapshot := s.snapshot()
		s.write(writer, "lost")
		_, _, err = reader.Read()
		testcheck.Must(t, err)
		reader.Close()
		_, err = ydb.Describe(t.Context(), describer.Topics(), ydb.DescribeRequest{Path: restoredTopic, Stats: true})
		testcheck.Must(t, err)

		s.restartOn(snapshot)
		for _, producer := range []string{"a", "b", "c"} {
			s.write(s.Conn, producer)
		}
		s.listen()
		for _, conn := range []*ydb.Conn{writer, describer, reading} {
			s.wantLost(conn, true)
		}
		s.wantLost(idle, false)
		s.wantLost(s.dial(), false)
	})
}

func TestOnlyTheLossOfDataEndsAConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newRestorable(t)
		conn := s.dial()
		for _, producer := range []string{"a", "b", "c", "d", "e", "f"} {
			s.write(conn, producer)
			s.restartOn(s.snapshot()) // as after a crash
			s.listen()
			s.wantLost(conn, false)
		}

		s.write(conn, "g")
		s.restartOn(vfs.NewCrashableMem())
		s.listen()
		s.wantLost(conn, true)
	})
}

package journal_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const endingPath = "/local/sqsgate/journal"

// ending is a server that ends a write session with UNAVAILABLE just before the client sends a request.
// Send then returns io.EOF, as that of a gRPC stream does.
type ending struct {
	Ydb_Topic_V1.TopicServiceClient
	control  *topicd.Control
	accepted int   // the number of write requests that precede the end
	sendErr  error // what Send returns at the end
}

// newEnding starts a server that has a journal at endingPath.
func newEnding(t *testing.T, accepted int) *ending {
	t.Helper()
	server := testserver.Start(t, topicd.Options{})
	topics := journal.Topics{Topics: server.Conn.Topics(), Scheme: server.Conn.Scheme()}
	_, err := topics.Ensure(t.Context(), endingPath, 1, nil)
	testcheck.Must(t, err)

	return &ending{TopicServiceClient: server.Conn.Topics(), control: server.Control, accepted: accepted, sendErr: io.EOF}
}

func (e *ending) StreamWrite(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamWriteClient, error) {
	stream, err := e.TopicServiceClient.StreamWrite(ctx, opts...)
	return endingStream{TopicService_StreamWriteClient: stream, of: e}, err
}

type endingStream struct {
	Ydb_Topic_V1.TopicService_StreamWriteClient
	of *ending
}

// Context hides the stream's ydb.Direct, which would bypass Send.
func (s endingStream) Context() context.Context {
	return withoutValues{s.TopicService_StreamWriteClient.Context()}
}

func (s endingStream) Send(request *Ydb_Topic.StreamWriteMessage_FromClient) error {
	if request.GetWriteRequest() != nil {
		if s.of.accepted == 0 {
			s.of.control.KillSessions(endingPath)
			return s.of.sendErr
		}
		s.of.accepted--
	}
	return s.TopicService_StreamWriteClient.Send(request)
}

func wantUnavailable(t *testing.T, err error) {
	t.Helper()
	if !ydb.Is(err, Ydb.StatusIds_UNAVAILABLE) {
		t.Errorf("got %v, want the server's status UNAVAILABLE", err)
	}
}

func TestFenceReportsWhyItsSessionEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, err := journal.Open(t.Context(), journal.Options{Topics: newEnding(t, 0), Path: endingPath, Key: journal.Key{Incarnation: 1}})
		wantUnavailable(t, err)
	})
}

// open opens the journal, and returns it with a channel for its only Ack.
func (e *ending) open(t *testing.T) (*journal.Log, <-chan journal.Ack) {
	t.Helper()
	acks := make(chan journal.Ack, 1)
	log, _, err := journal.Open(t.Context(), journal.Options{
		Topics: e, Path: endingPath, Key: journal.Key{Incarnation: 1},
		Acked: func(a journal.Ack) { acks <- a },
	})
	testcheck.Must(t, err)
	t.Cleanup(log.Close)

	return log, acks
}

func wantUnavailableAck(t *testing.T, acks <-chan journal.Ack) {
	t.Helper()
	synctest.Wait()
	if len(acks) == 0 {
		t.Fatal("the end of the session was not reported")
	}
	wantUnavailable(t, (<-acks).Err)
}

func TestAppendReportsWhyItsSessionEnded(t *testing.T) {
	const snapshotVersion = 2
	for name, test := range map[string]struct {
		accepted int // including the fence
		snapshot []byte
	}{
		"before the first request": {accepted: 1},
		"between two requests":     {accepted: 2, snapshot: bytes.Repeat([]byte{snapshotVersion}, 5<<20)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, acks := newEnding(t, test.accepted).open(t)

				// The append fails at once only if the status has already arrived.
				if err := log.Append(0, nil, test.snapshot); err != nil {
					wantUnavailable(t, err)
				}
				wantUnavailableAck(t, acks)
			})
		})
	}
}

// No Ack follows an error, so the append itself must fail.
func TestLateAppendReportsWhyItsSessionEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newEnding(t, 1)
		log, acks := server.open(t)
		server.control.KillSessions(endingPath)
		wantUnavailableAck(t, acks)

		wantUnavailable(t, log.Append(0, nil, nil))
	})
}

func TestAppendReportsThatItWasNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newEnding(t, 1)
		server.sendErr = errors.New("the request cannot be sent")
		log, _ := server.open(t)

		if err := log.Append(0, nil, nil); !errors.Is(err, server.sendErr) {
			t.Errorf("got %v, want the error of the stream", err)
		}
	})
}

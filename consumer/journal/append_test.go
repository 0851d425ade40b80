package journal_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// remote is a server in another process, to which appends may overlap.
type remote struct {
	Ydb_Topic_V1.TopicServiceClient
	// beforeSend, if set, runs before each request of a write session. Its error fails the send, but not the session.
	beforeSend func(ctx context.Context) error
}

func (r *remote) StreamWrite(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamWriteClient, error) {
	stream, err := r.TopicServiceClient.StreamWrite(ctx, opts...)
	return remoteStream{TopicService_StreamWriteClient: stream, of: r}, err
}

type remoteStream struct {
	Ydb_Topic_V1.TopicService_StreamWriteClient
	of *remote
}

// Context hides the stream's ydb.Direct, which would bypass Send.
func (s remoteStream) Context() context.Context {
	return withoutValues{s.TopicService_StreamWriteClient.Context()}
}

func (s remoteStream) Send(request *Ydb_Topic.StreamWriteMessage_FromClient) error {
	if s.of.beforeSend != nil {
		if err := s.of.beforeSend(s.Context()); err != nil {
			return err
		}
	}
	return s.TopicService_StreamWriteClient.Send(request)
}

// openRemote opens the journal through a remote server, and returns it with its acknowledgements.
func openRemote(t *testing.T, o journal.Options) (*remote, *journal.Log, <-chan journal.Ack) {
	t.Helper()
	server := &remote{TopicServiceClient: o.Topics}
	acks := make(chan journal.Ack, 100)
	o.Topics = server
	o.Acked = func(a journal.Ack) { acks <- a }

	log, _, err := journal.Open(t.Context(), o)
	testcheck.Must(t, err)
	t.Cleanup(log.Close)
	return server, log, acks
}

func deletion(offset int64) []lease.Op {
	return []lease.Op{{Kind: lease.OpDelete, Offset: offset, Count: 1}}
}

// The appends in flight reach their limit twice.
func TestOverlappingAppendsAreRecoveredInOrder(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, control *topicd.Control) {
		_, log, acks := openRemote(t, o)
		var want []lease.Op
		for range 2 {
			acknowledge := control.HoldAcks(o.Path)
			for range log.MaxInFlight() {
				ops := deletion(int64(2 * len(want)))
				testcheck.Must(t, log.Append(0, ops, nil))
				want = append(want, ops...)
			}
			if log.Append(0, deletion(1000), nil) == nil {
				t.Fatal("an append beyond the limit was accepted")
			}

			acknowledge()
			synctest.Wait()
			if len(acks) != log.MaxInFlight() {
				t.Fatalf("%d appends are acknowledged, want %d", len(acks), log.MaxInFlight())
			}
			for len(acks) > 0 {
				// The owner would trim the journal up to a snapshot's offset.
				if ack := <-acks; ack.Err != nil || ack.SnapshotOffset != -1 {
					t.Errorf("got %+v, want neither an error nor a snapshot", ack)
				}
			}
		}

		if recovery, err := tryOpen(t, o); err != nil || !slices.Equal(recovery.Ops, want) {
			t.Errorf("recovered %+v, %v; want %+v", recovery.Ops, err, want)
		}
	})
}

// Append has returned before the send fails, so only an Ack can report the failure.
func TestOverlappingAppendReportsThatItWasNotSent(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, control *topicd.Control) {
		server, log, acks := openRemote(t, o)
		defer control.HoldAcks(o.Path)()
		testcheck.Must(t, log.Append(0, deletion(0), nil))

		server.beforeSend = func(context.Context) error { return errors.New("the request cannot be sent") }
		testcheck.Must(t, log.Append(0, deletion(2), nil))
		synctest.Wait()
		if len(acks) != 1 || (<-acks).Err == nil {
			t.Error("no Ack reports the failure")
		}
	})
}

// The server stops reading after the first of several requests.
func TestLargeAppendDoesNotBlockForever(t *testing.T) {
	const snapshotVersion = 2
	withJournal(t, func(t *testing.T, o journal.Options, _ *topicd.Control) {
		o.Timeout = func() time.Duration { return time.Minute }
		server, log, _ := openRemote(t, o)
		requests := 0
		server.beforeSend = func(ctx context.Context) error {
			requests++
			if requests > 1 {
				<-ctx.Done()
			}
			return ctx.Err()
		}

		began := time.Now()
		err := log.Append(0, nil, bytes.Repeat([]byte{snapshotVersion}, 5<<20))
		if took := time.Since(began); !errors.Is(err, ydb.ErrNoResponse) || took != time.Minute {
			t.Errorf("got %v after %v, want ErrNoResponse after a minute", err, took)
		}
	})
}

// The last append may depend on the lost one, and neither was acknowledged.
func TestRecoveryEndsAtALostAppend(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, control *topicd.Control) {
		_, log, _ := openRemote(t, o)
		for offset, lost := range []bool{false, true, false} {
			mend := control.Intercept(func(p topicd.Passing) topicd.Fault {
				return topicd.Fault{Drop: lost && p.Direction == topicd.FromClient}
			})
			testcheck.Must(t, log.Append(0, deletion(int64(2*offset)), nil))
			synctest.Wait()
			mend()
		}
		if end := logEnd(t, o.Topics, o.Path); end != 3 {
			t.Fatalf("the journal has %d records, want the epoch and two appends", end)
		}

		if recovery, err := tryOpen(t, o); err != nil || !slices.Equal(recovery.Ops, deletion(0)) {
			t.Errorf("recovered %+v, %v; want only the first deletion", recovery.Ops, err)
		}
	})
}

// The owner's next event loop must not get an Ack of this Log.
func TestCloseWaitsForTheLastAck(t *testing.T) {
	withJournal(t, func(t *testing.T, o journal.Options, _ *topicd.Control) {
		var reported atomic.Bool
		o.Acked = func(journal.Ack) {
			testcheck.Sleep(time.Millisecond)
			reported.Store(true)
		}

		_, err := tryOpen(t, o)
		testcheck.Must(t, err)
		if !reported.Load() {
			t.Error("Close returned before the end of the session was reported")
		}
	})
}

package ydb_test

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/turns"
	"sqsgate/topicd"
)

// openBacklogs opens a reader with credit on each of n new topics. Their budget has room for one read.
func (f *fixture) openBacklogs(n int) (readers []*ydb.Reader) {
	f.t.Helper()
	bound := busyBound(0)
	bound.MessageBytes = ydb.BacklogBytes / 16
	for i := range n {
		path := topic + strconv.Itoa(i)
		f.create(path)
		f.writeTo(path, 32, make([]byte, ydb.BacklogBytes/16))

		reader, err := ydb.OpenReader(f.t.Context(), f.conn.Topics(), ydb.ReadRequest{Path: path, Bound: bound, Credit: 1 << 20})
		testcheck.Must(f.t, err)
		f.t.Cleanup(reader.Close)
		readers = append(readers, reader)
	}
	return readers
}

func TestBacklogAmongHungReadsWaitsForOneTimeout(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		const healthy = 5
		f.control.Intercept(func(p topicd.Passing) topicd.Fault {
			m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
			return topicd.Fault{Drop: m.GetReadResponse() != nil && p.Path != topic+strconv.Itoa(healthy)}
		})
		readers := f.openBacklogs(2 * healthy)

		began := time.Now()
		messages, _, err := readers[healthy].Read()
		testcheck.Must(t, err)
		if took := time.Since(began); took != turns.Timeout || messages[0].Offset != 0 {
			t.Errorf("got offset %d after %v, want 0 after %v", messages[0].Offset, took, turns.Timeout)
		}

		synctest.Wait()
		if charged := f.control.ChargedReadBytes(topic + "1"); charged == 0 || charged > ydb.BacklogBytes/8 {
			t.Errorf("a waiting partition was charged %d bytes, want those of one message", charged)
		}
	})
}

func TestUnansweredCanaryDoesNotBlockItsReader(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.onData(func(m *Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
			return topicd.Fault{Drop: m.GetReadResponse().GetBytesSize() < ydb.BacklogBytes}
		})
		f.writeBacklog()

		want := turns.Timeout + time.Minute
		if took := f.timeToRead(f.open(ydb.ReadRequest{Bound: busyBound(1)})); took != want {
			t.Errorf("the read took %v, want %v", took, want)
		}
	})
}

func TestOverdueReadBeyondTheBoundLosesItsSession(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.onData(func(m *Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
			if m.GetReadResponse().GetBytesSize() < ydb.BacklogBytes {
				return topicd.Fault{}
			}
			return topicd.Fault{Delay: 10 * turns.Timeout}
		})

		results := make(chan error)
		readers := f.openBacklogs(5)
		for _, reader := range readers {
			go func() {
				_, _, err := reader.Read()
				results <- err
			}()
		}

		for i, want := range []error{ydb.ErrNoResponse, ydb.ErrNoResponse, ydb.ErrNoResponse, nil, nil} {
			if err := <-results; !errors.Is(err, want) {
				t.Errorf("result %d is %v, want %v", i, err, want)
			}
		}
	})
}

// Only a network connection limits the size of a response. A rejected one counts as the largest message.
func TestCanaryRejectsALargeResponse(t *testing.T) {
	server := testserver.Start(t, topicd.Options{})
	conn := ydb.DialForTest(t, ydb.Options{DSN: "grpc://" + server.Listen() + "/local"})
	testcheck.Must(t, conn.AwaitReady(t.Context(), time.Minute))
	f := &fixture{t: t, conn: conn}
	f.create(topic)

	for size, wantKiB := range map[int]int64{1 << 10: 1, ydb.BacklogBytes: 1024} {
		f.writeMany(1, make([]byte, size))
		bytes, err := ydb.ReadLastMessage(t.Context(), conn.Topics(), topic)
		if err != nil || bytes>>10 != wantKiB {
			t.Errorf("%d bytes: got %d bytes and the error %v, want %d KiB", size, bytes, err, wantKiB)
		}
	}
}

package ydb_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const topic = "/local/t"

// fixture is a topic of one partition with three messages, in virtual time.
type fixture struct {
	t       *testing.T
	control *topicd.Control
	conn    *ydb.Conn
	source  ydb.Source
}

func withTopic(t *testing.T, test func(t *testing.T, f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		f := &fixture{t: t, control: server.Control, conn: server.Conn}
		f.source = ydb.SourceOf(f.conn.Topics(), topic, 0)
		f.create(topic)
		for range 3 {
			f.write()
		}
		test(t, f)
	})
}

func (f *fixture) create(path string) {
	f.t.Helper()
	resp, err := f.conn.Topics().CreateTopic(f.t.Context(), &Ydb_Topic.CreateTopicRequest{Path: path})
	testcheck.Must(f.t, ydb.Operation(resp.GetOperation(), err, nil))
}

func (f *fixture) write() {
	f.t.Helper()
	f.writeMany(1, []byte("x"))
}

// writeMany writes n messages in one request.
func (f *fixture) writeMany(n int, data []byte) {
	f.t.Helper()
	f.writeTo(topic, n, data)
}

func (f *fixture) writeTo(path string, n int, data []byte) {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	stream, last, err := ydb.OpenWriter(ctx, f.conn.Topics(), path, 0, "p")
	testcheck.Must(f.t, err)
	messages := make([]*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData, n)
	for i := range messages {
		messages[i] = &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{SeqNo: last + 1 + int64(i), Data: data}
	}
	testcheck.Must(f.t, ydb.SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec:    int32(Ydb_Topic.Codec_CODEC_RAW),
			Messages: messages,
		}},
	}))
	_, err = ydb.ReceiveWrite(stream)
	testcheck.Must(f.t, err)
}

func (f *fixture) open(req ydb.ReadRequest) *ydb.Reader {
	f.t.Helper()
	reader, err := f.source(f.t.Context(), req)
	testcheck.Must(f.t, err)
	f.t.Cleanup(reader.Close)
	return reader
}

// onData applies fault to every response that carries messages.
func (f *fixture) onData(fault func(*Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault) {
	f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer); m.GetReadResponse() != nil {
			return fault(m)
		}
		return topicd.Fault{}
	})
}

func TestWaitsHaveLimits(t *testing.T) {
	for name, c := range map[string]struct {
		limit time.Duration
		wait  func(f *fixture) error
	}{
		"describe": {5 * time.Second, func(f *fixture) error {
			f.control.Stall("DescribeTopic", "", 1)
			_, err := f.conn.Topics().DescribeTopic(f.t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: topic})
			return err
		}},
		"schema operation": {10 * time.Second, func(f *fixture) error {
			f.control.Stall("DropTopic", "", 1)
			_, err := f.conn.Topics().DropTopic(f.t.Context(), &Ydb_Topic.DropTopicRequest{Path: topic})
			return err
		}},
		"write init": {5 * time.Second, func(f *fixture) error {
			f.control.Stall("StreamWrite", "", 1)
			_, _, err := ydb.OpenWriter(f.t.Context(), f.conn.Topics(), topic, 0, "p")
			return err
		}},
		"read init": {5 * time.Second, func(f *fixture) error {
			f.control.Stall("StreamRead", "", 1)
			_, err := f.source.End(f.t.Context())
			return err
		}},
		"silent at the end": {10 * time.Second, func(f *fixture) error {
			reader := f.open(ydb.ReadRequest{Offset: 3, Credit: 1})
			f.control.Silence("StreamRead", "")
			_, _, err := reader.Read()
			return err
		}},
		"messages withheld": {65 * time.Second, func(f *fixture) error {
			f.onData(func(*Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault { return topicd.Fault{Drop: true} })
			_, _, err := f.source.At(f.t.Context(), 0)
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withTopic(t, func(t *testing.T, f *fixture) {
				began := time.Now()
				err := c.wait(f)
				if took := time.Since(began); !errors.Is(err, ydb.ErrNoResponse) || !ydb.Retryable(err) || took != c.limit {
					t.Errorf("%v after %v, want a retryable ErrNoResponse after %v", err, took, c.limit)
				}
			})
		})
	}
}

func TestHealthyReaderOutlastsSilence(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		reader := f.open(ydb.ReadRequest{Offset: 3, Credit: 1})
		testcheck.Sleep(time.Minute) // the caller is busy, and would not see the response to a probe
		var writing sync.WaitGroup
		defer writing.Wait()
		writing.Go(func() {
			testcheck.Sleep(10 * time.Minute)
			f.write()
		})
		if messages, _, err := reader.Read(); err != nil || len(messages) != 1 {
			t.Errorf("%d messages, %v, want the new one", len(messages), err)
		}
	})
}

func TestEmptiedPartition(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		testcheck.Must(f.t, f.control.Expire(topic))
		began := time.Now()
		visit := func(m *ydb.Message) { t.Errorf("offset %d was read", m.Offset) }
		if _, ok, err := f.source.At(t.Context(), 2); ok || err != nil {
			t.Errorf("At: %v, %v", ok, err)
		}
		testcheck.Must(f.t, f.source.Since(t.Context(), 0, began.Add(-time.Hour), 3, visit))
		reader := f.open(ydb.ReadRequest{Credit: 1})
		if messages, _, err := reader.Read(); len(messages) != 0 || err != nil || reader.Position() != 3 {
			t.Errorf("%d messages, %v, position %d, want none and 3", len(messages), err, reader.Position())
		}
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("three reads took %v", took)
		}
		f.write()
		if messages, _, err := reader.Read(); len(messages) != 1 || err != nil || messages[0].Offset != 3 {
			t.Errorf("%+v, %v, want offset 3", messages, err)
		}
	})
}

func TestPartitionEmptiedDuringARead(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		reader := f.open(ydb.ReadRequest{})
		testcheck.Sleep(time.Second)
		testcheck.Must(f.t, f.control.Expire(topic))
		f.control.Fail("DescribePartition", 1, Ydb.StatusIds_UNAVAILABLE)
		reader.Grant(1)
		if messages, _, err := reader.Read(); len(messages) != 0 || err != nil || reader.Position() != 3 {
			t.Errorf("%d messages, %v, position %d, want none and 3", len(messages), err, reader.Position())
		}
	})
}

func TestLateReaderDescribesOnlyItsPartition(t *testing.T) {
	for topicCalls, unsupported := range []int{0, 1} {
		withTopic(t, func(t *testing.T, f *fixture) {
			testcheck.Must(f.t, f.control.Expire(topic))
			f.control.Fail("DescribePartition", unsupported, Ydb.StatusIds_UNSUPPORTED)
			reader := f.open(ydb.ReadRequest{Credit: 1})
			if _, _, err := reader.Read(); err != nil || reader.Position() != 3 {
				t.Errorf("%v, position %d, want 3", err, reader.Position())
			}
			if n := f.control.Calls("DescribeTopic"); n != topicCalls {
				t.Errorf("%d calls of DescribeTopic, want %d", n, topicCalls)
			}
		})
	}
}

// The last message was written in a transaction that began before the others were written.
func TestSinceLooksPastAnOlderLastMessage(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		since := time.Now()
		testcheck.Sleep(time.Second)
		f.write()
		f.onData(func(m *Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
			m = proto.CloneOf(m)
			for _, b := range m.GetReadResponse().GetPartitionData()[0].GetBatches() {
				if b.GetMessageData()[0].GetOffset() == 3 {
					b.WrittenAt = timestamppb.New(since.Add(-time.Minute))
				}
			}
			return topicd.Fault{Response: m}
		})
		var got []int64
		testcheck.Must(f.t, f.source.Since(t.Context(), 0, since, 4, func(m *ydb.Message) { got = append(got, m.Offset) }))
		if !slices.Equal(got, []int64{0, 1, 2}) {
			t.Errorf("read offsets %v, want 0 to 2", got)
		}
	})
}

func TestTimeoutMakesSilentSessionsSuspect(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		ctx, cancel := context.WithCancel(t.Context())
		stream, _, err := ydb.OpenWriter(ctx, f.conn.Topics(), topic, 0, "p")
		testcheck.Must(f.t, err)
		timeouts, began := ydb.TimeoutsOf(stream), time.Now()
		cancel()
		reader := f.open(ydb.ReadRequest{Offset: 3, Credit: 1})
		f.control.Silence("StreamRead", "")
		time.AfterFunc(ydb.ResponseTimeout-time.Millisecond, func() { timeouts.Note(began) }) // just before the probe
		if _, _, err := reader.Read(); !errors.Is(err, ydb.ErrNoResponse) || time.Since(began) != 6500*time.Millisecond {
			t.Errorf("%v after %v, want ErrNoResponse after 6.5 s", err, time.Since(began))
		}
		if old, recent := timeouts.Limit(began), timeouts.Limit(began.Add(2*time.Second)); old != ydb.SuspectTimeout || recent != ydb.ResponseTimeout {
			t.Errorf("limits %v and %v, want the short one only for the session that was silent throughout", old, recent)
		}
		testcheck.Sleep(59 * time.Second) // a minute after the first timeout; the reader's did not count
		if limit := timeouts.Limit(began); limit != ydb.ResponseTimeout {
			t.Errorf("the limit is still %v", limit)
		}
	})
}

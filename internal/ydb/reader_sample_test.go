package ydb_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testserver"
	"sqsgate/internal/turns"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// countSessions counts the read sessions that open from now on. It drops their messages if hang is set.
func (f *fixture) countSessions(hang bool) *atomic.Int64 {
	sessions := new(atomic.Int64)
	f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		if m.GetInitResponse() != nil {
			sessions.Add(1)
		}
		return topicd.Fault{Drop: hang && m.GetReadResponse() != nil}
	})
	return sessions
}

// The partition is described as 0 bytes in each case. Another read takes the whole budget for a second, or none of it.
func TestOnlyAWaitingReaderSamples(t *testing.T) {
	for name, c := range map[string]struct {
		unread, size int
		markers      int // tiny messages that follow the others
		busy         bool
		wantWait     time.Duration
		wantSessions int64
	}{
		"two tiny messages":           {unread: 2, size: 1, busy: true, wantSessions: 2},
		"tiny messages":               {unread: 16, size: 1, busy: true, wantSessions: 3},
		"many tiny messages":          {unread: 900, size: 1, busy: true, wantSessions: 5},
		"too many tiny messages":      {unread: 1100, size: 1, busy: true, wantWait: time.Second, wantSessions: 2},
		"a rare large message":        {unread: 1, size: 500_000, markers: 12, busy: true, wantWait: time.Second, wantSessions: 3},
		"few large messages":          {unread: 2, size: 200_000, busy: true, wantWait: time.Second, wantSessions: 2},
		"large messages and a marker": {unread: 4, size: 200_000, markers: 1, busy: true, wantWait: time.Second, wantSessions: 2},
		"many messages and markers":   {unread: 400, size: 5000, markers: 3, busy: true, wantWait: time.Second, wantSessions: 2},
		"a free turn":                 {unread: 16, size: 1, wantSessions: 1},
		"caught up":                   {busy: true, wantSessions: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withTopic(t, func(t *testing.T, f *fixture) {
				if c.unread > 0 {
					f.writeMany(c.unread, make([]byte, c.size))
				}
				if c.markers > 0 {
					f.writeMany(c.markers, []byte("x"))
				}

				bound := busyBound(0)
				if c.busy {
					other := bound.Budget.Request(turns.Read{Bytes: ydb.BacklogBytes}, func() {})
					time.AfterFunc(time.Second, other.End)
				}

				sessions := f.countSessions(false)
				reader := f.open(ydb.ReadRequest{Offset: 3, Bound: bound})
				if c.unread == 0 {
					reader.Grant(1)
					f.write()
				}

				if took := f.timeToRead(reader); took != c.wantWait || sessions.Load() != c.wantSessions {
					t.Errorf("the read took %v and %d sessions, want %v and %d", took, sessions.Load(), c.wantWait, c.wantSessions)
				}
			})
		})
	}
}

// The server charges a sample to the read quota.
func TestFirstSampleReadsFewUnreadMessages(t *testing.T) {
	for unread, want := range map[int]int64{1: 1, 13: 2, 320: 5, 900: 8} {
		withTopic(t, func(t *testing.T, f *fixture) {
			f.writeMany(unread, []byte("x"))

			var sampled atomic.Int64
			f.onData(func(m *Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
				first := m.GetReadResponse().GetPartitionData()[0].GetBatches()[0].GetMessageData()[0]
				sampled.CompareAndSwap(0, int64(3+unread)-first.GetOffset())
				return topicd.Fault{}
			})
			f.timeToRead(f.open(ydb.ReadRequest{Offset: 3, Bound: busyBound(1)}))

			if got := sampled.Load(); got != want {
				t.Errorf("%d of %d messages were sampled, want %d", got, unread, want)
			}
		})
	}
}

// The last messages suggest a read of 1 MB.
func TestPartialSampleLeavesTheTurnAsItIs(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.writeMany(2000, make([]byte, 200))
		const largest = 16 << 20
		bound := ydb.ReadBound{Budget: turns.New(largest), Cluster: true}
		other := bound.Budget.Request(turns.Read{Bytes: largest}, func() {})
		f.open(ydb.ReadRequest{Bound: bound, Credit: 1})

		synctest.Wait()
		other.End()
		if used := bound.Budget.Used(); used != largest {
			t.Errorf("the turn has %d bytes, want %d", used, largest)
		}
	})
}

// The sample's response lacks the last message, which could be large.
func TestShortenedSampleSavesNoTurn(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.write()
		f.writeMany(1, make([]byte, 1000))
		f.onData(func(m *Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
			first := m.GetReadResponse().GetPartitionData()[0].GetBatches()[0]
			shortened := proto.CloneOf(m)
			only := proto.CloneOf(first)
			only.MessageData = only.GetMessageData()[:1]
			shortened.GetReadResponse().GetPartitionData()[0].Batches = []*Ydb_Topic.StreamReadMessage_ReadResponse_Batch{only}
			return topicd.Fault{Answer: shortened}
		})

		if took := f.timeToRead(f.open(ydb.ReadRequest{Offset: 3, Bound: busyBound(1)})); took != turns.Timeout {
			t.Errorf("the read took %v, want %v", took, turns.Timeout)
		}
	})
}

func TestHungPartitionIsSampledThreeTimes(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		reader := f.open(ydb.ReadRequest{})
		sessions := f.countSessions(true)
		reader.Grant(1)

		if _, _, err := reader.Read(); err == nil || sessions.Load() != 3 {
			t.Errorf("got the error %v after %d samples", err, sessions.Load())
		}
	})
}

func TestDescribedSizeGoesBeforeTheSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{BlobBytes: 1})
		f := &fixture{t: t, control: server.Control, conn: server.Conn, source: ydb.SourceOf(server.Conn.Topics(), topic, 0)}
		f.create(topic)
		f.writeBacklog()
		f.writeMany(8, []byte("x"))
		f.onData(func(*Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
			return topicd.Fault{Delay: time.Millisecond}
		})

		if took := f.timeToRead(f.open(ydb.ReadRequest{Bound: busyBound(1)})); took < turns.Timeout {
			t.Errorf("a backlog that ends with tiny messages was read after %v, without a turn", took)
		}
	})
}

func TestAverageBytes(t *testing.T) {
	for name, c := range map[string]struct {
		cluster                   bool
		described, messages, want int64
	}{
		"unknown":                  {true, 0, 13, 0},
		"too many to be large":     {true, 0, 1 << 18, 64},
		"empty":                    {true, 1024, 0, 0},
		"without the first blob":   {true, 9 << 20, 17, 1 << 20},
		"too small to omit a blob": {true, 1024, 16, 128},
		"the embedded server":      {false, 9 << 20, 9, 1 << 20},
	} {
		bound := ydb.ReadBound{Cluster: c.cluster}
		if got := bound.AverageBytes(c.described, c.messages); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

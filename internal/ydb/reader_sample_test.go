package ydb_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydb/turns"
	"sqsgate/topicd"
)

// countSessions counts the read sessions that accept their partition from now on. It drops their messages if hang is set.
func (f *fixture) countSessions(hang bool) *atomic.Int64 {
	sessions := new(atomic.Int64)
	f.control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		if request.GetStartPartitionSessionResponse() != nil {
			sessions.Add(1)
		}

		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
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
		"many tiny messages":          {unread: 900, size: 1, busy: true, wantSessions: 4},
		"too many tiny messages":      {unread: 1100, size: 1, busy: true, wantWait: time.Second, wantSessions: 4},
		"a rare large message":        {unread: 1, size: 500_000, markers: 12, busy: true, wantWait: time.Second, wantSessions: 3},
		"few large messages":          {unread: 2, size: 200_000, busy: true, wantWait: time.Second, wantSessions: 2},
		"large messages and a marker": {unread: 4, size: 200_000, markers: 1, busy: true, wantWait: time.Second, wantSessions: 3},
		"many messages and markers":   {unread: 400, size: 5000, markers: 3, busy: true, wantWait: time.Second, wantSessions: 4},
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

// run is a number of messages of one size.
type run struct{ count, size int }

const (
	roundTrip   = 150 * time.Millisecond
	largestTurn = 16 << 20
)

// besideBacklogs writes runs of messages to a distant server. The bound has room for half of the largest turn, for which
// other reads wait. The rest is taken for turns.Timeout.
func besideBacklogs(t *testing.T, runs []run, test func(*fixture, ydb.ReadBound)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{Latency: roundTrip})
		f := &fixture{t: t, control: server.Control, conn: server.Conn, source: ydb.SourceOf(server.Conn.Topics(), topic, 0)}
		f.create(topic)
		for _, r := range runs {
			f.writeMany(r.count, make([]byte, r.size))
		}

		bound := ydb.ReadBound{Budget: turns.New(largestTurn * 3 / 2), Cluster: true}
		for _, other := range []string{"reading", "waiting"} {
			bound.Budget.Request(turns.Read{Topic: other, Bytes: largestTurn, Cancel: func() {}}, func() {})
		}
		test(f, bound)
	})
}

// The first sample takes two round trips, each further one takes one, and so does the read.
func TestSmallBacklogPassesLargeOnes(t *testing.T) {
	for name, c := range map[string]struct {
		runs       []run
		roundTrips time.Duration
	}{
		"10 of 200 bytes":          {[]run{{10, 200}}, 4},
		"20 of 200 bytes":          {[]run{{20, 200}}, 4},
		"500 of 200 bytes":         {[]run{{500, 200}}, 5},
		"600 of 200 bytes":         {[]run{{600, 200}}, 5},
		"1,502 of 200 bytes":       {[]run{{1502, 200}}, 5},
		"3,000 of 30 bytes":        {[]run{{3000, 30}}, 5},
		"5,000 of 5 bytes":         {[]run{{5000, 5}}, 5},
		"150 of 10 kB":             {[]run{{150, 10_000}}, 5},
		"larger ones in the front": {[]run{{500, 1800}, {100, 1000}}, 5},
		"markers at the end":       {[]run{{300, 1000}, {8, 1}}, 6},
	} {
		t.Run(name, func(t *testing.T) {
			besideBacklogs(t, c.runs, func(f *fixture, bound ydb.ReadBound) {
				reader := f.open(ydb.ReadRequest{Bound: bound})
				if took := f.timeToRead(reader); took != c.roundTrips*roundTrip {
					f.t.Errorf("the read took %v, want %v", took, c.roundTrips*roundTrip)
				}

				reader.Close()
				if used := bound.Budget.Used(); used != largestTurn {
					f.t.Errorf("%d bytes are used, want only the %d of another read", used, largestTurn)
				}
			})
		})
	}
}

// The read needs the largest turn in each case.
func TestWhenAllUnreadMessagesAreSampled(t *testing.T) {
	for name, c := range map[string]struct {
		runs        []run
		writeSpeed  int64
		wantSamples int64
	}{
		"large messages before the third sample":   {runs: []run{{2, 500_000}, {600, 200}}, wantSamples: 3},
		"a large message in the second sample":     {runs: []run{{600, 200}, {1, 500_000}, {20, 200}}, wantSamples: 2},
		"more than the quota allows to read twice": {runs: []run{{600, 200}}, writeSpeed: 16 << 10, wantSamples: 1},
		"too many to reduce the turn much":         {runs: []run{{32_000, 5}}, wantSamples: 1},
	} {
		t.Run(name, func(t *testing.T) {
			besideBacklogs(t, c.runs, func(f *fixture, bound ydb.ReadBound) {
				var samples atomic.Int64
				f.control.Intercept(func(p topicd.Passing) topicd.Fault {
					if m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient); m.GetReadRequest() != nil {
						samples.Add(1)
					}
					return topicd.Fault{}
				})

				bound.WriteSpeed = c.writeSpeed
				reader := f.open(ydb.ReadRequest{Bound: bound, Credit: 1})
				testcheck.Sleep(turns.Timeout / 2)
				if reader.MayBeReading() || samples.Load() != c.wantSamples {
					f.t.Errorf("reading: %v after %d samples, want a wait after %d", reader.MayBeReading(), samples.Load(), c.wantSamples)
				}

				f.timeToRead(reader)
			})
		})
	}
}

// The sample of all messages needs a turn, and the budget is taken.
func TestReaderClosesWhileItsSampleAwaitsATurn(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.writeMany(2000, make([]byte, 200))
		bound := busyBound(1)
		reader := f.open(ydb.ReadRequest{Bound: bound, Credit: 1})
		synctest.Wait()
		reader.Close()

		testcheck.Sleep(turns.Timeout + time.Second)
		if used := bound.Budget.Used(); used != 0 {
			t.Errorf("%d bytes are still used", used)
		}
	})
}

// The last messages suggest a read of 1 MB.
func TestPartialSampleLeavesTheTurnAsItIs(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.writeMany(4, make([]byte, 500_000))
		f.writeMany(2000, make([]byte, 200))
		bound := ydb.ReadBound{Budget: turns.New(largestTurn), Cluster: true}
		other := bound.Budget.Request(turns.Read{Bytes: largestTurn}, func() {})
		f.open(ydb.ReadRequest{Bound: bound, Credit: 1})
		synctest.Wait()

		var sampleTurn atomic.Int64
		f.onData(func(*Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
			sampleTurn.CompareAndSwap(0, bound.Budget.Used())
			return topicd.Fault{}
		})
		other.End()
		synctest.Wait()

		if got := sampleTurn.Load(); got < 1_000_000 || got > 2_000_000 {
			t.Errorf("the sample of all messages had a turn of %d bytes, want 1 to 2 MB", got)
		}
		if used := bound.Budget.Used(); used != largestTurn {
			t.Errorf("the turn has %d bytes, want %d", used, largestTurn)
		}
	})
}

// Only a network connection limits the size of a response. The server exceeds the credit, as a cluster does.
func TestSampleIsRejectedIfItExceedsItsTurn(t *testing.T) {
	server := testserver.Start(t, topicd.Options{})
	conn := ydb.DialForTest(t, ydb.Options{DSN: "grpc://" + server.Listen() + "/local"})
	testcheck.Must(t, conn.AwaitReady(t.Context(), time.Minute))
	f := &fixture{t: t, control: server.Control, conn: conn, source: ydb.SourceOf(conn.Topics(), topic, 0)}
	f.create(topic)
	f.writeMany(600, make([]byte, 200))

	bound := ydb.ReadBound{Budget: turns.New(largestTurn), Cluster: true}
	other := bound.Budget.Request(turns.Read{Bytes: 1, Cancel: func() {}}, func() {})
	endOther := sync.OnceFunc(other.End)
	f.onData(func(m *Ydb_Topic.StreamReadMessage_FromServer) topicd.Fault {
		if bound.Budget.Used() <= 1 {
			return topicd.Fault{}
		}

		endOther()
		enlarged := proto.CloneOf(m)
		enlarged.GetReadResponse().GetPartitionData()[0].GetBatches()[0].GetMessageData()[0].Data = make([]byte, 500_000)
		return topicd.Fault{Response: enlarged}
	})

	f.timeToRead(f.open(ydb.ReadRequest{Bound: bound}))
	if used := bound.Budget.Used(); used != largestTurn {
		t.Errorf("the turn has %d bytes, want %d", used, largestTurn)
	}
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
			return topicd.Fault{Response: shortened}
		})

		if took := f.timeToRead(f.open(ydb.ReadRequest{Offset: 3, Bound: busyBound(1)})); took != turns.Timeout {
			t.Errorf("the read took %v, want %v", took, turns.Timeout)
		}
	})
}

func TestHungPartitionIsSampledThreeTimes(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		reader := f.open(ydb.ReadRequest{})
		synctest.Wait()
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

package gateway_test

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/consumer/journal"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const visibleCount = "ApproximateNumberOfMessages"

// corruptShard appends garbage to the journal of a shard whose only partition has the shard's number.
func (s *stack) corruptShard(name string, shard int64) {
	s.t.Helper()
	q, _ := s.catalog.Look(name)
	path := s.journalOf(name)
	producer := journal.Key{Incarnation: q.Incarnation, Partition: shard}.Producer()
	stream, _, err := ydb.OpenWriterWithin(s.t.Context(), time.Second, s.conn.Topics(), path, shard, producer)
	testcheck.Must(s.t, err)
	testcheck.Must(s.t, stream.Send(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec: int32(Ydb_Topic.Codec_CODEC_RAW),
			Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{
				{SeqNo: 1 << 40, CreatedAt: timestamppb.Now(), Data: []byte("garbage"), UncompressedSize: 7},
			},
		}},
	}))
	_, err = stream.Recv()
	testcheck.Must(s.t, err)
}

func TestBrokenShardLeavesTheOthersServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := (&fleet{t: t, net: newNetwork(), before: func() {}, log: new(testcheck.Log)}).open([]string{"a", "b", "c"}).all[0]
		q := m.create("q", sharded("q", 3))
		to := m.create("to", nil)
		m.corruptShard("q", 0)
		m.sendTo(q, 1, 3, "purged")
		m.call("PurgeQueue", object{"QueueUrl": q})
		for s := range 3 {
			m.sendTo(q, s, 3, "x")
		}
		if n := m.count(q, visibleCount); n != 3 {
			t.Errorf("counted %d messages, want 3", n)
		}
		for range 3 {
			_, err := m.server.MoveMessages(t.Context(), "q", "to", 10)
			testcheck.Must(t, err)
		}
		if n := m.count(to, visibleCount); n != 2 {
			t.Errorf("moved %d messages, want 2", n)
		}
	})
}

func TestMoveWaitsOnceForAllShards(t *testing.T) {
	inShardFleet(t, func(t *testing.T, f *fleet) {
		m := f.all[0]
		q := m.create("q.fifo", sharded("q.fifo", 3, "VisibilityTimeout", "600"))
		m.create("to.fifo", object{"FifoQueue": "true"})
		for s := range 3 {
			m.sendTo(q, s, 3, "in flight")
			m.messages(q, nil)
			m.sendTo(q, s, 3, "blocked")
		}
		began := time.Now()
		moved, err := m.server.MoveMessages(t.Context(), "q.fifo", "to.fifo", 10)
		if took := time.Since(began); moved != 0 || err != nil || took > 6*time.Second {
			t.Errorf("moved %d messages in %v: %v", moved, took, err)
		}
	})
}

func TestShardsShareDescriptions(t *testing.T) {
	t.Parallel()
	slow := parts{server: func(o *topicd.Options) { o.Latency = 10 * time.Millisecond }}
	inBubble(t, slow, func(t *testing.T, s *stack) {
		q := s.create("q", sharded("q", 16))
		var calls atomic.Int64
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "DescribeConsumer" && p.Path == "/local/q" {
				calls.Add(1)
			}
			return topicd.Fault{}
		})
		counts := object{"QueueUrl": q, "AttributeNames": []string{visibleCount}}
		s.call("GetQueueAttributes", counts)
		if n := calls.Swap(0); n > 4 {
			t.Errorf("opening and counting took %d calls", n)
		}
		testcheck.Elapse(countsLag)
		calls.Store(0)
		s.call("GetQueueAttributes", counts)
		if n := calls.Load(); n != 1 {
			t.Errorf("counting took %d calls", n)
		}
	})
}

func TestShardsFollowAJournalOfAnotherSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}, log: new(testcheck.Log)}).open([]string{"a", "b"})
		m := f.all[0]
		q := m.create("q", sharded("q", 2, "YdbMinActivePartitions", "4"))
		m.count(q, visibleCount)
		path := m.journalOf("q")
		testcheck.Must(t, ydb.DropTopic(t.Context(), m.conn.Topics(), path, ""))
		journals := &journal.Topics{Topics: m.conn.Topics(), Scheme: m.conn.Scheme(), Logger: slog.New(slog.DiscardHandler)}
		_, err := journals.EnsureSized(t.Context(), path, 8, nil) // as a shard with other settings does
		testcheck.Must(t, err)
		roundTrip := func() {
			for g := range 4 {
				m.sendTo(q, g, 4, "x")
			}
			testcheck.Elapse(5 * time.Second)
			if got := m.takeAll(q); len(got) != 4 {
				t.Fatalf("received %d messages, want 4", len(got))
			}
		}
		roundTrip()
		f.lose(f.all[1])
		roundTrip()
	})
}

// An operation on a queue sees what was published before it, through whichever gateway.
func TestOperationsSeeEarlierPublications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}, latency: 20 * time.Millisecond}).open([]string{"a", "b"})
		publisher, m := f.all[0], f.all[1]
		m.create("to", nil)
		publish := func(name string) string {
			q := m.create(name, nil)
			m.count(q, visibleCount)
			topic := publisher.fanOut(name+"-topic", nil)
			publisher.subscribeRaw(topic, name)
			testcheck.Elapse(countsLag)
			publisher.writeBodies(topic, "x")
			return q
		}
		if n := m.count(publish("counted"), visibleCount); n != 1 {
			t.Errorf("counted %d messages", n)
		}
		publish("moved")
		if n, err := m.server.MoveMessages(t.Context(), "moved", "to", 10); n != 1 || err != nil {
			t.Errorf("moved %d messages: %v", n, err)
		}
		q := publish("purged")
		m.call("PurgeQueue", object{"QueueUrl": q})
		testcheck.Elapse(time.Second)
		if got := m.takeAll(q); len(got) > 0 {
			t.Errorf("%q survived the purge", got)
		}
	})
}

package cluster_test

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/consumer/journal"
	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// corruptShard appends garbage to the journal of a shard whose only partition has the shard's number.
func corruptShard(s *teststack.Stack, name string, shard int64) {
	s.T.Helper()
	q, _ := s.Catalog.Look(name)
	path := s.JournalOf(name)
	producer := journal.Key{Incarnation: q.Incarnation, Partition: shard}.Producer()
	stream, _, err := ydb.OpenWriterWithin(s.T.Context(), time.Second, s.Conn.Topics(), path, shard, producer)
	testcheck.Must(s.T, err)
	testcheck.Must(s.T, stream.Send(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec: int32(Ydb_Topic.Codec_CODEC_RAW),
			Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{
				{SeqNo: 1 << 40, CreatedAt: timestamppb.Now(), Data: []byte("garbage"), UncompressedSize: 7},
			},
		}},
	}))
	_, err = stream.Recv()
	testcheck.Must(s.T, err)
}

func TestBrokenShardLeavesTheOthersServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := (&teststack.Fleet{T: t, Net: teststack.NewNetwork(), Before: func() {}, Log: new(testcheck.Log)}).Open([]string{"a", "b", "c"}).All[0]
		q := m.Create("q", teststack.Sharded("q", 3))
		to := m.Create("to", nil)
		corruptShard(m.Stack, "q", 0)
		m.SendTo(q, 1, 3, "purged")
		m.Call("PurgeQueue", object{"QueueUrl": q})
		for s := range 3 {
			m.SendTo(q, s, 3, "x")
		}
		if n := m.Count(q, teststack.VisibleCount); n != 3 {
			t.Errorf("counted %d messages, want 3", n)
		}
		for range 3 {
			_, err := m.Server.MoveMessages(t.Context(), "q", "to", 10)
			testcheck.Must(t, err)
		}
		if n := m.Count(to, teststack.VisibleCount); n != 2 {
			t.Errorf("moved %d messages, want 2", n)
		}
	})
}

func TestMoveWaitsOnceForAllShards(t *testing.T) {
	teststack.InShardFleet(t, func(t *testing.T, f *teststack.Fleet) {
		m := f.All[0]
		q := m.Create("q.fifo", teststack.Sharded("q.fifo", 3, "VisibilityTimeout", "600"))
		m.Create("to.fifo", object{"FifoQueue": "true"})
		for s := range 3 {
			m.SendTo(q, s, 3, "in flight")
			m.Messages(q, nil)
			m.SendTo(q, s, 3, "blocked")
		}
		began := time.Now()
		moved, err := m.Server.MoveMessages(t.Context(), "q.fifo", "to.fifo", 10)
		if took := time.Since(began); moved != 0 || err != nil || took > 6*time.Second {
			t.Errorf("moved %d messages in %v: %v", moved, took, err)
		}
	})
}

func TestShardsShareDescriptions(t *testing.T) {
	t.Parallel()
	slow := teststack.Parts{Server: func(o *topicd.Options) { o.Latency = 10 * time.Millisecond }}
	teststack.InBubble(t, slow, func(t *testing.T, s *teststack.Stack) {
		q := s.Create("q", teststack.Sharded("q", 16))
		var calls atomic.Int64
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "DescribeConsumer" && p.Path == "/local/q" {
				calls.Add(1)
			}
			return topicd.Fault{}
		})
		counts := object{"QueueUrl": q, "AttributeNames": []string{teststack.VisibleCount}}
		s.Call("GetQueueAttributes", counts)
		if n := calls.Swap(0); n > 4 {
			t.Errorf("opening and counting took %d calls", n)
		}
		testcheck.Elapse(teststack.CountsLag)
		calls.Store(0)
		s.Call("GetQueueAttributes", counts)
		if n := calls.Load(); n != 1 {
			t.Errorf("counting took %d calls", n)
		}
	})
}

func TestShardsFollowAJournalOfAnotherSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := (&teststack.Fleet{T: t, Net: teststack.NewNetwork(), Before: func() {}, Log: new(testcheck.Log)}).Open([]string{"a", "b"})
		m := f.All[0]
		q := m.Create("q", teststack.Sharded("q", 2, "YdbMinActivePartitions", "4"))
		m.Count(q, teststack.VisibleCount)
		path := m.JournalOf("q")
		testcheck.Must(t, ydb.DropTopic(t.Context(), m.Conn.Topics(), path, ""))
		journals := &journal.Topics{Topics: m.Conn.Topics(), Scheme: m.Conn.Scheme(), Logger: slog.New(slog.DiscardHandler)}
		_, err := journals.EnsureSized(t.Context(), path, 8, nil) // as a shard with other settings does
		testcheck.Must(t, err)
		roundTrip := func() {
			for g := range 4 {
				m.SendTo(q, g, 4, "x")
			}
			testcheck.Elapse(5 * time.Second)
			if got := m.TakeAll(q); len(got) != 4 {
				t.Fatalf("received %d messages, want 4", len(got))
			}
		}
		roundTrip()
		f.Lose(f.All[1])
		roundTrip()
	})
}

// An operation on a queue sees what was published before it, through whichever gateway.
func TestOperationsSeeEarlierPublications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := (&teststack.Fleet{T: t, Net: teststack.NewNetwork(), Before: func() {}, Latency: 20 * time.Millisecond}).Open([]string{"a", "b"})
		publisher, m := f.All[0], f.All[1]
		m.Create("to", nil)
		publish := func(name string) string {
			q := m.Create(name, nil)
			m.Count(q, teststack.VisibleCount)
			topic := publisher.FanOut(name+"-topic", nil)
			publisher.SubscribeRaw(topic, name)
			testcheck.Elapse(teststack.CountsLag)
			publisher.WriteBodies(topic, "x")
			return q
		}
		if n := m.Count(publish("counted"), teststack.VisibleCount); n != 1 {
			t.Errorf("counted %d messages", n)
		}
		publish("moved")
		if n, err := m.Server.MoveMessages(t.Context(), "moved", "to", 10); n != 1 || err != nil {
			t.Errorf("moved %d messages: %v", n, err)
		}
		q := publish("purged")
		m.Call("PurgeQueue", object{"QueueUrl": q})
		testcheck.Elapse(time.Second)
		if got := m.TakeAll(q); len(got) > 0 {
			t.Errorf("%q survived the purge", got)
		}
	})
}

func TestPurgeFailsIfAnyShardKeepsItsMessages(t *testing.T) {
	t.Parallel()
	for broken := range 2 {
		cooldown := func(o *gateway.Options) { o.PurgeCooldown = time.Minute }
		teststack.InBubble(t, teststack.Parts{Gateway: cooldown, Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
			q := s.Create("q", teststack.Sharded("q", 2))
			corruptShard(s, "q", int64(broken))
			s.SendTo(q, broken, 2, "kept")
			for range 2 { // A failed purge starts no cooldown.
				s.WantError("PurgeQueue", object{"QueueUrl": q}, 503, "")
			}
		})
	}
}

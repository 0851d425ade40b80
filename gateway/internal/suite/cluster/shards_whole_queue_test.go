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
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// corruptShard appends garbage to the journal of a shard whose only partition has the shard's number.
func corruptShard(s *teststack.Stack, name string, shard int64) {
	s.T.Helper()
	q, _ := s.Catalog.Cached(name)
	path := s.JournalPath(name)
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
		m := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)}, "a", "b", "c").All[0]
		q := m.CreateQueue("q", teststack.Sharded("q", 3))
		to := m.CreateQueue("to", nil)
		corruptShard(m.Stack, "q", 0)
		m.SendToShard(q, 1, 3, "purged")
		m.Call("PurgeQueue", object{"QueueUrl": q})
		for s := range 3 {
			m.SendToShard(q, s, 3, "x")
		}
		if n := m.Count(q, "ApproximateNumberOfMessages"); n != 3 {
			t.Errorf("counted %d messages, want 3", n)
		}
		for range 3 {
			_, err := m.MoveRound("q", "to", 10)
			testcheck.Must(t, err)
		}
		if n := m.Count(to, "ApproximateNumberOfMessages"); n != 2 {
			t.Errorf("moved %d messages, want 2", n)
		}
	})
}

func TestMoveDoesNotWaitForBlockedShards(t *testing.T) {
	teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
		m := f.All[0]
		q := m.CreateQueue("q.fifo", teststack.Sharded("q.fifo", 3, "VisibilityTimeout", "600"))
		m.CreateQueue("to.fifo", object{"FifoQueue": "true"})
		for s := range 3 {
			m.SendToShard(q, s, 3, "in flight")
			m.Receive(q, nil)
			m.SendToShard(q, s, 3, "blocked")
		}
		began := time.Now()
		moved, err := m.MoveRound("q.fifo", "to.fifo", 10)
		if took := time.Since(began); moved != 0 || err != nil || took > time.Second {
			t.Errorf("moved %d messages in %v: %v", moved, took, err)
		}
	})
}

func TestShardsShareDescriptions(t *testing.T) {
	t.Parallel()
	slow := teststack.Options{Server: func(o *topicd.Options) { o.Latency = 10 * time.Millisecond }}
	teststack.Run(t, slow, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q", teststack.Sharded("q", 16))
		var calls atomic.Int64
		s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Direction == topicd.FromClient && p.Method == "DescribeConsumer" && p.Path == "/local/q" {
				calls.Add(1)
			}
			return topicd.Fault{}
		})
		counts := object{"QueueUrl": q, "AttributeNames": []string{"ApproximateNumberOfMessages"}}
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
		f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)}, "a", "b")
		m := f.All[0]
		q := m.CreateQueue("q", teststack.Sharded("q", 2, "YdbMinActivePartitions", "4"))
		m.Count(q, "ApproximateNumberOfMessages")
		path := m.JournalPath("q")
		testcheck.Must(t, ydb.DropTopic(t.Context(), m.Conn.Topics(), path, ""))
		journals := &journal.Topics{Topics: m.Conn.Topics(), Scheme: m.Conn.Scheme(), Logger: slog.New(slog.DiscardHandler)}
		_, err := journals.Ensure(t.Context(), path, 8, nil) // as a shard with other settings does
		testcheck.Must(t, err)
		roundTrip := func() {
			for g := range 4 {
				m.SendToShard(q, g, 4, "x")
			}
			testcheck.Elapse(5 * time.Second)
			if got := m.DrainNow(q); len(got) != 4 {
				t.Fatalf("received %d messages, want 4", len(got))
			}
		}
		roundTrip()
		f.Kill(f.All[1])
		roundTrip()
	})
}

// An operation on a queue sees what was published before it, through whichever gateway.
func TestOperationsSeeEarlierPublications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Latency: 20 * time.Millisecond}, "a", "b")
		publisher, m := f.All[0], f.All[1]
		m.CreateQueue("to", nil)
		publish := func(name string) string {
			q := m.CreateQueue(name, nil)
			m.Count(q, "ApproximateNumberOfMessages")
			topic := publisher.CreateSNSTopic(name+"-topic", nil)
			publisher.SubscribeRaw(topic, name)
			testcheck.Elapse(teststack.CountsLag)
			publisher.Publish(topic, "x")
			return q
		}
		if n := m.Count(publish("counted"), "ApproximateNumberOfMessages"); n != 1 {
			t.Errorf("counted %d messages", n)
		}
		publish("moved")
		if n, err := m.MoveRound("moved", "to", 10); n != 1 || err != nil {
			t.Errorf("moved %d messages: %v", n, err)
		}
		q := publish("purged")
		m.Call("PurgeQueue", object{"QueueUrl": q})
		testcheck.Elapse(time.Second)
		if got := m.DrainNow(q); len(got) > 0 {
			t.Errorf("%q survived the purge", got)
		}
	})
}

func TestPurgeFailsIfAnyShardKeepsItsMessages(t *testing.T) {
	t.Parallel()
	for broken := range 2 {
		cooldown := func(o *gateway.Options) { o.PurgeCooldown = time.Minute }
		teststack.Run(t, teststack.Options{Gateway: cooldown, Log: new(testcheck.Log)}, func(_ *testing.T, s *teststack.Stack) {
			q := s.CreateQueue("q", teststack.Sharded("q", 2))
			corruptShard(s, "q", int64(broken))
			s.SendToShard(q, broken, 2, "kept")
			for range 2 { // A failed purge starts no cooldown.
				s.WantError("PurgeQueue", object{"QueueUrl": q}, 503, "")
			}
		})
	}
}

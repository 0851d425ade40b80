package consumer_test

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// A FIFO queue splits under load while its journal is slow, as in a public cloud. Children do not first
// read the journal of all other partitions. Their snapshots, which hold their ancestors' IDs, do not
// use up the quota that the other children's appends need.
func TestSplitsWithASlowJournal(t *testing.T) {
	testsize.Long(t)
	splittingAs(t, topicd.ProfileCloud, func(t *testing.T, s *stack) {
		s.wantNone(s.fifo(), 0)
		speed := int64(128 << 10) // an eighth of the usual speed, for an eighth of the messages
		resp, err := s.conn.Topics().AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path:                                 journal.Path(stateRoot, "q", shared, 7),
			SetPartitionWriteSpeedBytesPerSecond: &speed, SetPartitionWriteBurstBytes: &speed,
		})
		testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
		s.restart()
		q, sent := s.fifo(), 0
		lives := func(partition int64, n int) {
			began := time.Now()
			s.send(q, partition, "m", sent, sent+n)
			for sent += n; n > 0 && time.Since(began) < time.Minute; {
				got, err := q.Receive(t.Context(), consumer.ReceiveRequest{Max: n, Visibility: time.Minute, Wait: time.Second})
				testcheck.Must(s.t, err)
				s.c.Free(got)
				s.delete(q, got...)
				n -= len(got)
			}
			// The receive and the delete may each wait for one snapshot, which takes 2.6 s.
			if took := time.Since(began); took > 6*time.Second {
				t.Fatalf("messages up to %d, of partition %d, took %v", sent, partition, took)
			}
			testcheck.Elapse(time.Second)
		}
		for range 30 {
			lives(0, 1000)
		}
		for first := int64(0); first < 7; first = 2*first + 1 { // the first partition of each generation
			for p := first; p <= 2*first; p++ {
				testcheck.Must(s.t, s.control.Split(topic, p))
			}
			for p := 2*first + 1; p <= 4*first+2; p++ {
				lives(p, 10)
			}
		}
		testcheck.Elapse(time.Minute)
		s.crash()
		began := time.Now()
		if c := s.probe(s.fifo(), "0", "g"); !c.duplicate {
			t.Errorf("the first id: %+v", c)
		}
		// The journal holds about 5 MB, which takes 20 s to read once.
		if took := time.Since(began); took > time.Minute {
			t.Errorf("sends are accepted after %v", took)
		}
	})
}

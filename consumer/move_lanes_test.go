package consumer_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// beginOldDeadLetter restarts the consumer with a journal in which release 0.3 has begun to dead-letter the first message.
func (s *stack) beginOldDeadLetter() {
	s.t.Helper()
	s.restart()
	log, _, err := journal.Open(s.t.Context(), journal.Options{
		Topics: s.conn.Topics(), Path: journalPath(), Key: journal.Key{Incarnation: 7}, Acked: func(journal.Ack) {},
	})
	testcheck.Must(s.t, err)
	defer log.Close()

	m := lease.New(lease.Config{})
	testcheck.Must(s.t, m.Apply(lease.Op{Kind: lease.OpMove, Sequence: 1000}))
	testcheck.Must(s.t, log.Append(time.Now().UnixMilli(), nil, m.Snapshot(nil)))
	synctest.Wait()
}

// A move that release 0.3 began is retried under its old producer ID, and later moves use lanes.
func TestMovesSwitchToLanes(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.moving(t)
		kill := func(body string) {
			q := s.c.Queue(oneReceive())
			s.write(0, plain(body)...)
			s.hide(q, s.want(q, body)[body], 0)
			s.wantNone(q, time.Second)
		}
		release := s.control.HoldAcks(dead)
		s.write(0, plain("old")...)
		s.want(s.c.Queue(oneReceive()), "old")
		s.beginOldDeadLetter()
		s.wantNone(s.c.Queue(oneReceive()), time.Second)
		s.restart()
		kill("new")
		release()
		testcheck.Elapse(time.Minute)

		s.restart()
		kill("newer")

		var got []string
		testcheck.Must(s.t, ydb.SourceOf(s.conn.Topics(), dead, 0).Tail(t.Context(), 0, time.Time{}, func(m *ydb.Message) {
			got = append(got, fmt.Sprintf("%s lane=%v", m.Data, strings.Contains(m.ProducerID, "/0/0/7fffffff/")))
		}))
		if want := []string{"old lane=false", "new lane=true", "newer lane=true"}; !slices.Equal(got, want) {
			t.Errorf("the dead-letter queue holds %q, want %q", got, want)
		}
	})
}

// The owner stalls before its first write of a dead letter, and the target splits. A successor may have written the dead
// letter to the parent meanwhile, and only a journal write can rule that out.
func TestMoveAfterASplitWaitsForProofOfOwnership(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.createSplitting(dead)
		q := s.c.Queue(oneReceive())
		s.write(0, plain("poison")...)
		received := s.want(q, "poison")["poison"]
		const stall = 3 * time.Second
		var stalled atomic.Bool
		s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if request, ok := p.Message.(*Ydb_Topic.DescribeTopicRequest); ok && request.GetPath() == dead && !stalled.Swap(true) {
				f.Delay = stall
			}
			return f
		})
		s.hide(q, received, 0)
		s.wantNone(q, time.Second)

		copies := func() int { return len(s.read(dead, 1)) + len(s.read(dead, 2)) }
		testcheck.Must(t, s.control.Split(dead, 0))
		mend := s.dropAppends()
		testcheck.Elapse(stall)
		if n := copies(); n != 0 {
			t.Errorf("the target has %d copies while the journal does not respond, want 0", n)
		}

		mend()
		testcheck.Elapse(time.Minute)
		if n := copies(); n != 1 {
			t.Errorf("the target has %d copies, want 1", n)
		}
	})
}

func TestMovesSplitTheirTarget(t *testing.T) {
	testsize.Slow(t)
	const target = "/local/target"
	bubble(t, 1, func(t *testing.T, s *stack) {
		s.options.Resolve = func(uint64, string) (consumer.Destination, bool) {
			return consumer.Destination{Topic: target, Consumer: shared}, true
		}
		s.moving(t)
		created, err := s.conn.Topics().CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: target, Consumers: []*Ydb_Topic.Consumer{{Name: shared}},
			PartitionWriteSpeedBytesPerSecond: 8 << 10, PartitionWriteBurstBytes: 8 << 10,
			PartitioningSettings: &Ydb_Topic.PartitioningSettings{
				MinActivePartitions: 1, MaxActivePartitions: 4,
				AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
					Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
					PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
						StabilizationWindow: durationpb.New(5 * time.Second), UpUtilizationPercent: 50, DownUtilizationPercent: 10,
					},
				},
			},
		})
		testcheck.Must(s.t, ydb.Operation(created.GetOperation(), err, nil))
		const rounds, perRound = 30, 160
		q := s.c.Queue(spec(false))
		for range rounds {
			s.write(0, plain(slices.Repeat([]string{strings.Repeat("x", 250)}, perRound)...)...)
			for left := perRound; left > 0; {
				moved, err := startMove(t.Context(), s.c, q, consumer.TargetOf("target"), left)
				if err != nil || moved == 0 {
					t.Fatalf("moved %d of %d: %v", moved, left, err)
				}
				left -= moved
			}
			testcheck.Elapse(time.Second)
		}
		described, err := s.conn.Topics().DescribeTopic(t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: target, IncludeStats: true})
		var result Ydb_Topic.DescribeTopicResult
		testcheck.Must(s.t, ydb.Operation(described.GetOperation(), err, &result))
		active, stored := 0, int64(0)
		for _, p := range result.GetPartitions() {
			stored += p.GetPartitionStats().GetPartitionOffsets().GetEnd()
			if p.GetActive() {
				active++
			}
		}
		if active != 4 || stored != rounds*perRound {
			t.Errorf("%d messages in %d active partitions, want %d in 4", stored, active, rounds*perRound)
		}
	})
}

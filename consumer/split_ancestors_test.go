package consumer_test

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd"
)

// splitting runs test with a stack whose topic has one partition that can be
// split.
func splitting(t *testing.T, test func(t *testing.T, s *stack)) {
	t.Helper()
	splittingAs(t, topicd.ProfileNewest, test)
}

// splittingAs is splitting with a given cluster profile.
func splittingAs(t *testing.T, profile topicd.Profile, test func(t *testing.T, s *stack)) {
	t.Helper()
	inEachMode(t, withSplittingStack(profile, test))
}

func withSplittingStack(profile topicd.Profile, test func(t *testing.T, s *stack)) func(*testing.T, mode) {
	return func(t *testing.T, m mode) {
		s := openAs(t, vfs.NewCrashableMem(), profile, m.apply)
		defer s.close()
		s.createSplitting(topic)
		test(t, s)
	}
}

// A group waits for its oldest ancestor partition, even if the generation in between is empty and
// finished.
func TestGrandchildWaits(t *testing.T) {
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				s.write(0, grouped("g", "1")...)
				q := s.fifo()
				first := s.want(q, "1")["1"]
				s.must(s.control.Split(topic, 0))
				s.must(s.control.Split(topic, 1))
				s.write(3, append(grouped("g", "2"), grouped("h", "x")...)...)
				after(t, time.Second)
				s.delete(q, s.want(q, "x")["x"])
				s.hide(q, first, time.Hour)
				restart(s)
				q = s.fifo()
				s.wantNone(q, 10*time.Minute)
				s.delete(q, first)
				if got := bodies(s.receive(q, time.Second)); !slices.Equal(got, []string{"2"}) {
					t.Errorf("received %v after the group's first was deleted", got)
				}
			})
		})
	}
}

// The children of a finished partition belong to the gateway that the server assigns them to, not to
// the one that has the parent. Otherwise two gateways would fence each other forever.
// Only read sessions divide the partitions of a queue between gateways.
func TestChildrenOfAFinishedPartition(t *testing.T) {
	readerMode.run(t, withSplittingStack(topicd.ProfileNewest, func(t *testing.T, s *stack) {
		s.must(s.control.Split(topic, 0))
		q := s.fifo()
		after(t, time.Second)
		second := s.another("second")
		defer s.closeConsumer(second)
		other := second.Queue(spec(true))
		for range 10 {
			s.must(s.control.Rebalance(topic, shared))
			after(t, 5*time.Second)
			s.must(s.c.Ready())
			s.must(second.Ready())
		}
		s.write(1, grouped("g", "1")...)
		s.write(2, grouped("h", "2")...)
		after(t, time.Second)
		own, err := q.ReceiveOwn(t.Context(), tenForAMinute)
		s.must(err)
		others, err := other.ReceiveOwn(t.Context(), tenForAMinute)
		s.must(err)
		if got := bodies(append(own, others...)); len(own) > 1 || len(others) > 1 || len(got) != 2 {
			t.Errorf("one gateway received %v, the other %v", bodies(own), bodies(others))
		}
	}))
}

// Nothing is committed on a partition before its ancestors are finished, because some servers end a
// session that does so.
func TestChildrenCommitAfterTheirParents(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		s.write(0, grouped("old", "parent's")...)
		s.must(s.control.Split(topic, 0))
		s.write(1, grouped("g", "1")...)
		s.write(2, grouped("h", "2")...)
		var early atomic.Bool
		var parents sync.Map // by partition session
		defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			switch m := p.Message.(type) {
			case *Ydb_Topic.StreamReadMessage_FromServer:
				if start := m.GetStartPartitionSessionRequest(); start.GetPartitionSession().GetPath() == topic && start.GetPartitionSession().GetPartitionId() == 0 {
					parents.Store(start.GetPartitionSession().GetPartitionSessionId(), true)
				}
			case *Ydb_Topic.StreamReadMessage_FromClient:
				for _, c := range m.GetCommitOffsetRequest().GetCommitOffsets() {
					if _, of := parents.Load(c.GetPartitionSessionId()); !of {
						early.Store(true)
					}
				}
			}
			return topicd.Fault{}
		})()
		q := s.fifo()
		got := s.want(q, "parent's", "1", "2")
		s.delete(q, got["1"], got["2"])
		after(t, 20*time.Second)
		if early.Load() {
			t.Error("a child was committed before its parent")
		}
		s.delete(q, got["parent's"])
		after(t, 20*time.Second)
		for id := range int64(3) {
			if n := s.committed(topic, shared, id); n != 1 {
				t.Errorf("partition %d is committed up to %d", id, n)
			}
		}
	})
}

package consumer_test

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// Some servers commit a parent to its end with the first commit on its child. The consumer must not commit on a
// child while a message of the parent is unfinished, or that message is lost.
func TestChildCommitKeepsParentMessages(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		s.control.CommitAncestors()
		s.write(0, plain("parent")...)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, plain("child")...)
		q := s.standard()
		s.delete(q, s.want(q, "parent", "child")["child"])
		testcheck.Elapse(30 * time.Second)
		if got := s.committed(topic, shared, 0); got != 0 {
			t.Errorf("the parent is committed to %d while its message is in flight", got)
		}

		s.restart()
		testcheck.Elapse(time.Minute)
		q = s.standard()
		s.delete(q, s.want(q, "parent")["parent"])
		testcheck.Elapse(30 * time.Second)
		if parent, child := s.committed(topic, shared, 0), s.committed(topic, shared, 1); parent != 1 || child != 1 {
			t.Errorf("the parent is committed to %d and the child to %d, want 1 and 1", parent, child)
		}
	})
}

// onEveryVersion runs test with a topic that can split, under the profile of each YDB version.
func onEveryVersion(t *testing.T, test func(t *testing.T, s *stack)) {
	t.Helper()
	for _, profile := range []topicd.Profile{topicd.Profile244, topicd.Profile251, topicd.Profile253, topicd.ProfileNewest, topicd.ProfileMain} {
		t.Run(string(profile), func(t *testing.T) { splittingAs(t, profile, test) })
	}
}

// wantCommitted checks the committed offsets of the first partitions.
func (s *stack) wantCommitted(want ...int64) {
	s.t.Helper()
	got := make([]int64, len(want))
	for partition := range got {
		got[partition] = s.committed(topic, shared, int64(partition))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the committed offsets are %v, want %v", got, want)
	}
}

// commitSessions records the partitions that each session of the consumer names.
func (s *stack) commitSessions() (named func() string) {
	var mu sync.Mutex
	var sessions [][]int64
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		if init := m.GetInitRequest(); init.GetConsumer() == shared {
			mu.Lock()
			defer mu.Unlock()
			sessions = append(sessions, init.GetTopicsReadSettings()[0].GetPartitionIds())
		}
		return topicd.Fault{}
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return fmt.Sprint(sessions)
	}
}

func TestCommitsFollowTheFrontier(t *testing.T) {
	onEveryVersion(t, func(t *testing.T, s *stack) {
		s.write(0, grouped("old", "parent's")...)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, grouped("g", "1")...)
		s.write(2, grouped("h", "2")...)
		named := s.commitSessions()
		q := s.fifo()
		got := s.want(q, "parent's", "1", "2")
		s.delete(q, got["1"], got["2"])
		testcheck.Elapse(20 * time.Second)
		s.wantCommitted(0, 0, 0)
		s.delete(q, got["parent's"])
		testcheck.Elapse(2 * time.Second)
		s.wantCommitted(1, 1, 1)
		if got := named(); got != "[[0] [1 2]]" {
			t.Errorf("the commit sessions named %s, want the parent and then its children", got)
		}
	})
}

// Commits on another partition keep the session busy while a partition that it has named splits.
func TestChildrenAreCommittedBesideABusyPartition(t *testing.T) {
	onEveryVersion(t, func(_ *testing.T, s *stack) {
		testcheck.Must(s.t, s.control.Split(topic, 0))
		q := s.standard()
		consume := func(partitions ...int64) {
			for _, partition := range partitions {
				s.write(partition, plain("m")...)
				s.delete(q, s.want(q, "m")["m"])
			}
			testcheck.Elapse(2 * time.Second)
		}
		consume(1, 2)
		s.write(1, plain("last")...)
		last := s.want(q, "last")["last"]
		testcheck.Must(s.t, s.control.Split(topic, 1))
		consume(2, 3, 4)
		s.delete(q, last)
		consume(2, 3, 4)
		s.wantCommitted(0, 2, 3, 2, 2)
	})
}

func TestGroupInFlightBlocksItsMessagesInAChild(t *testing.T) {
	onEveryVersion(t, func(_ *testing.T, s *stack) {
		s.write(0, grouped("g", "1")...)
		q := s.fifo()
		first := s.want(q, "1")["1"]
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, grouped("g", "2")...)
		s.wantNone(q, 5*time.Second)
		s.restart()
		q = s.fifo()
		s.wantNone(q, 5*time.Second)
		s.delete(q, first)
		s.want(q, "2")
	})
}

// observed restarts the consumer with a log and a registry, and returns a function that counts the stalls in both.
func (s *stack) observed() (stalls func() (logged, counted int)) {
	registry := prometheus.NewRegistry()
	log := new(testcheck.Log)
	s.options.Registerer = registry
	s.options.Logger = slog.New(slog.NewTextHandler(log, nil))
	s.restart()
	return func() (logged, counted int) {
		families, err := registry.Gather()
		testcheck.Must(s.t, err)
		for _, f := range families {
			if f.GetName() == "sqsgate_consumer_commits_stalled_total" {
				counted = int(f.GetMetric()[0].GetCounter().GetValue())
			}
		}
		return log.Count("commits are stalled"), counted
	}
}

func TestStalledCommitIsReported(t *testing.T) {
	bubble(t, 1, func(t *testing.T, s *stack) {
		stalls := s.observed()
		repair := s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
			return topicd.Fault{Drop: m.GetCommitOffsetRequest() != nil}
		})
		s.serves(s.standard, "a")
		testcheck.Elapse(55 * time.Second)
		if logged, counted := stalls(); logged != 0 || counted != 0 {
			t.Errorf("within a minute, %d stalls were logged and %d counted", logged, counted)
		}
		s.serves(s.standard, "b")
		testcheck.Elapse(25 * time.Second)
		repair()
		s.commits(0, 2)
		testcheck.Elapse(5 * time.Minute)
		if logged, counted := stalls(); logged != 1 || counted != 1 {
			t.Errorf("%d stalls were logged and %d counted, want 1", logged, counted)
		}
	})
}

func TestChildThatWaitsForItsParentIsNotStalled(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		stalls := s.observed()
		s.write(0, plain("parent")...)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, plain("child")...)
		q := s.standard()
		s.delete(q, s.want(q, "parent", "child")["child"])
		testcheck.Elapse(5 * time.Minute)
		if logged, counted := stalls(); logged != 0 || counted != 0 {
			t.Errorf("%d stalls were logged and %d counted", logged, counted)
		}
	})
}

// The owner of a finished parent commits it again, so that a rewind does not block the children. YDB 24.4 refuses the rewind.
func TestRewoundParentIsCommittedAgain(t *testing.T) {
	test := func(t *testing.T, s *stack) {
		s.write(0, plain("parent")...)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, plain("1")...)
		q := s.standard()
		s.delete(q, mapValues(s.want(q, "parent", "1"))...)
		testcheck.Elapse(time.Minute)
		s.commit(t, 0, 0)
		s.write(1, plain("2")...)
		s.delete(q, s.want(q, "2")["2"])
		testcheck.Elapse(recovery)
		if got := s.committed(topic, shared, 1); got != 2 {
			t.Errorf("the child is committed to %d, want 2", got)
		}
	}
	for _, profile := range []topicd.Profile{topicd.Profile251, topicd.Profile253, topicd.ProfileNewest, topicd.ProfileMain} {
		t.Run(string(profile), func(t *testing.T) { splittingAs(t, profile, test) })
	}
}

func TestCloseCommitsWhatIsDue(t *testing.T) {
	bubble(t, 1, func(_ *testing.T, s *stack) {
		s.serves(s.standard, "a")
		s.control.Intercept(func(topicd.Passing) topicd.Fault { return topicd.Fault{Delay: 20 * time.Millisecond} })
		s.closeConsumer(s.c)
		s.wantCommitted(1)
	})
}

// drainThreeGenerations deletes a message from partitions 0, 1 and 3, each of which is the parent of the next. It
// returns before the first commit is due.
func (s *stack) drainThreeGenerations() {
	s.t.Helper()
	s.write(0, plain("parent")...)
	testcheck.Must(s.t, s.control.Split(topic, 0))
	s.write(1, plain("child")...)
	testcheck.Must(s.t, s.control.Split(topic, 1))
	s.write(3, plain("grandchild")...)

	q := s.standard()
	got := s.want(q, "parent", "child", "grandchild")
	s.delete(q, got["grandchild"], got["child"], got["parent"])
	s.wantCommitted(0, 0, 0, 0)
}

func TestCloseCommitsEveryGeneration(t *testing.T) {
	onEveryVersion(t, func(_ *testing.T, s *stack) {
		s.drainThreeGenerations()
		s.closeConsumer(s.c)
		s.wantCommitted(1, 1, 0, 1)
	})
}

func TestNextOwnerFinishesTheCommitsOfEveryGeneration(t *testing.T) {
	onEveryVersion(t, func(_ *testing.T, s *stack) {
		s.drainThreeGenerations()
		s.crash()
		s.wantCommitted(0, 0, 0, 0)

		s.wantNone(s.standard(), 0)
		testcheck.Elapse(2 * time.Second)
		s.wantCommitted(1, 1, 0, 1)
	})
}

// The commit session is opened by path, so it may belong to a topic that has replaced the queue's.
func TestNoCommitReachesARecreatedTopic(t *testing.T) {
	bubbleIn(t, homeMode, 1, func(t *testing.T, s *stack) {
		described, err := ydb.DescribeSettings(t.Context(), s.conn.Topics(), topic)
		testcheck.Must(s.t, err)
		of := spec(false)
		of.TopicCreated = ydb.TopicID(described.GetSelf())
		s.write(0, plain("old")...)
		q := s.c.Queue(of)
		s.delete(q, s.want(q, "old")["old"])
		s.dropTopic(topic)
		s.createTopic(topic, 1)
		s.writeElsewhere(0, "new")
		testcheck.Elapse(recovery)
		s.wantCommitted(0)
	})
}

// Only a description shows the parent's last commit, because the next session does not name the parent.
func TestLostConfirmationIsNotAStall(t *testing.T) {
	splitting(t, func(t *testing.T, s *stack) {
		stalls := s.observed()
		s.write(0, plain("parent")...)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		var lost atomic.Bool
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
			if m.GetCommitOffsetResponse() != nil && !lost.Swap(true) {
				return topicd.Fault{Status: unavailable}
			}
			return topicd.Fault{}
		})
		q := s.standard()
		s.delete(q, s.want(q, "parent")["parent"])
		testcheck.Elapse(5 * time.Minute)
		s.wantCommitted(1)
		if logged, counted := stalls(); logged != 0 || counted != 0 || !lost.Load() {
			t.Errorf("%d stalls were logged and %d counted; a confirmation was lost: %v", logged, counted, lost.Load())
		}
	})
}

// Only YDB's main branch tells an idle session of another client's commit.
func TestParentThatAnotherClientFinishesDeliversNothing(t *testing.T) {
	soleMode.run(t, withSplittingStack(topicd.ProfileMain, func(t *testing.T, s *stack) {
		s.write(0, grouped("g", "1", "2")...)
		testcheck.Must(s.t, s.control.Split(topic, 0))
		s.write(1, grouped("g", "3")...)
		q := s.fifo()
		s.wantCounts(q, 3, 0, 0)
		testcheck.Elapse(time.Second)
		s.commit(t, 0, 2)
		s.delete(q, s.want(q, "3")["3"])
		s.wantNone(q, time.Second)
	}))
}

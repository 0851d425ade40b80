package topictest

import (
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	noSession    = ""
	wrongSession = "nobody"
)

// createThree creates a partition with three messages, on a server that checks the session ID of CommitOffset.
func (s *subject) createThree() {
	s.Helper()
	s.createFixed(1)
	s.put(3, 0)
	s.needs(!s.tryOffset(0, 0, wrongSession), "read_session_id in CommitOffset")
}

// onTree returns a scenario on the topic of createTree. Commits have involved the relatives of a partition since 25.1.
func onTree(source string, run func(*subject)) retold {
	return retold{source: source, since: 251, local: true, run: func(s *subject) {
		s.createTree()
		run(s)
	}}
}

// sessionOf starts a client that names a partition, and returns its session ID.
func (s *subject) sessionOf(partition int64) string {
	s.Helper()
	c := s.client(habits{names: []int64{partition}})
	c.wantHeld(partition)
	return c.session
}

// commitOffsetCases retell the scenarios of commitoffset_ut.cpp about the call CommitOffset.
func commitOffsetCases() []retold {
	return []retold{
		{source: "Commit_Flat_WithWrongSession", since: 251, run: func(s *subject) {
			s.createThree()
			s.rejects(0, 2, wrongSession, 0)
		}},
		{source: "Commit_Flat_WithWrongSession_ToPast", since: 251, run: func(s *subject) {
			s.createThree()
			s.accepts(0, 2, noSession, 2)
			s.rejects(0, 1, wrongSession, 2)
		}},
		{source: "DistributedTxCommit_Flat_CheckOffsetCommitForDifferentCases", since: 251, run: func(s *subject) {
			s.createThree()
			s.commitsOnlyForwards(3)
		}},
		onTree("DistributedTxCommit_CheckOffsetCommitForDifferentCases", func(s *subject) { s.commitsOnlyForwards(3, 3, 3, 3, 3) }),
		onTree("Commit_WithoutSession_TopPast", func(s *subject) {
			for _, offset := range []int64{0, 2, 1, 3, 0} {
				s.accepts(0, offset, noSession, offset)
			}
		}),
		onTree("Commit_WithWrongSession_ToParent", func(s *subject) {
			s.accepts(1, 2, noSession, 3, 2)
			s.rejects(0, 1, wrongSession, 3, 2)
		}),
		onTree("Commit_WithoutSession_ParentNotFinished", func(s *subject) {
			s.accepts(0, 2, noSession, 2, 0, 0, 0, 0)
			s.accepts(1, 2, noSession, 3, 2, 0, 0, 0)
		}),
		onTree("Commit_WithoutSession_ToPastParentPartition", func(s *subject) {
			s.accepts(4, 2, noSession, 3, 3, 0, 0, 2)
			s.accepts(1, 2, noSession, 3, 2, 0, 0, 0)
		}),
		onTree("PartitionSplit_OffsetCommit", func(s *subject) {
			s.accepts(2, 1, noSession, 3, 0, 1)
			s.accepts(0, 3, noSession, 3, 0, 0) // It repeats the offset, and still resets the child.
		}),
		onTree("Commit_WithSession_ParentNotFinished_SameSession", func(s *subject) {
			s.accepts(0, 2, noSession, 2)
			c := s.client(habits{})
			c.wantHeld(0, 1, 2, 3, 4)
			s.accepts(1, 2, c.session, 3, 2, 0, 0, 0)
		}),
		onTree("Commit_WithSession_ParentNotFinished_OtherSession", func(s *subject) {
			s.sessionOf(0)
			s.rejects(1, 2, s.sessionOf(1), 0, 0, 0, 0, 0)
		}),
		onTree("Commit_WithSession_ParentNotFinished_OtherSession_ParentCommittedToEnd", func(s *subject) {
			s.accepts(0, 3, noSession, 3)
			s.sessionOf(0)
			s.accepts(1, 2, s.sessionOf(1), 3, 2, 0, 0, 0)
		}),
		onTree("Commit_WithSession_ToPastParentPartition", func(s *subject) {
			s.accepts(4, 2, noSession, 3, 3, 0, 0, 2)
			c := s.client(habits{})
			c.wantHeld(0, 1, 2, 3, 4)
			s.accepts(1, 2, c.session, 3, 3, 0, 0, 2)
		}),
	}
}

// commitsOnlyForwards checks CommitOffset with a session's ID. The session goes on, and receives nothing twice.
func (s *subject) commitsOnlyForwards(counts ...int) {
	s.Helper()
	c := s.client(habits{})
	c.wantCounts(counts...)
	s.accepts(0, 3, c.session, 3)
	s.accepts(0, 1, c.session, 3)
	s.rejects(0, 1, wrongSession, 3)

	last := len(counts) - 1
	s.put(1, int64(last))
	counts[last]++
	c.wantCounts(counts...)
}

// sessionCommitCases retell the scenarios of commitoffset_ut.cpp about commits in a read session.
func sessionCommitCases() []retold {
	aware := committingClientCases("", habits{commits: true})
	legacy := committingClientCases(" legacy", habits{commits: true, legacy: true})
	return slices.Concat(aware, legacy, []retold{
		{source: "Commit_FromSession_ToNewChild_WithoutCommitToParent", since: 251, local: true, run: func(s *subject) {
			c, child := s.readDuringSplit(habits{})
			c.wantReceived(seqNos{0: {1}, child: {2}})
			c.finish(child)
			s.wantOffsets(0, 0, 0)
			c.wantHeld(0, 1, 2)
		}},
		onTree("DistributedTxCommit_ChildFirst", func(s *subject) {
			c := s.client(habits{})
			c.wantCounts(3, 3, 3, 3, 3)
			c.finish(1)
			s.wantOffsets(0, 0, 0, 0, 0)
			c.finish(0)
			s.wantOffsets(3, 3, 0, 0, 0)
		}),
	})
}

// committingClientCases are the scenarios that YDB runs with and without auto_partitioning_support.
func committingClientCases(suffix string, h habits) []retold {
	return []retold{
		onTree("DistributedTxCommit"+suffix, func(s *subject) {
			s.client(h).wantCounts(3, 3, 3, 3, 3)
			s.wantOffsets(3, 3, 3, 3, 3)
		}),
		onTree("DistributedTxCommit_CheckSessionResetAfterCommit"+suffix, func(s *subject) {
			c := s.client(h)
			s.wantOffsets(3, 3, 3, 3, 3)
			s.accepts(0, 2, noSession, 2, 0, 0, 0, 0)
			s.put(1, 2)
			c.wantHeld() // Its next read ends the session.
			s.client(h).wantCounts(1, 3, 4, 3, 3)
		}),
		onTree("DistributedTxCommit_LongReadSession"+suffix, func(s *subject) {
			c := s.client(habits{legacy: h.legacy})
			c.want("the messages of partition 0", 3, func() any { return len(c.received[0]) })
			if got := s.tryAlter(&Ydb_Topic.AlterTopicRequest{SetRetentionPeriod: durationpb.New(2 * time.Hour)}); got != Ydb.StatusIds_SUCCESS {
				s.Fatalf("AlterTopic returns %v", got)
			}
			c.locked(func() { c.habits.commits = true })
			c.finish(0, 1, 2, 3, 4)
			s.wantOffsets(3, 3, 3, 3, 3)
		}),
		onTree("CommitMessages_Continue"+suffix, func(s *subject) {
			s.accepts(2, 2, noSession, 3, 0, 2)
			c := s.client(h)
			s.put(4, 2)
			c.wantCounts(0, 3, 5, 3, 3)
			s.wantOffsets(3, 3, 7, 3, 3)
		}),
		onTree("CommitMessages_ReloadPQRB"+suffix, func(s *subject) {
			s.accepts(2, 2, noSession, 3, 0, 2)
			c := s.client(h)
			s.await("the first partitions", func() bool { return len(c.holds(s.path)) > 1 })
			if err := s.controller.RestartBalancer(s.path, "c"); err != nil {
				s.Fatal(err)
			}
			s.put(4, 2)
			s.wantOffsets(3, 3, 7, 3, 3)
		}),
	}
}

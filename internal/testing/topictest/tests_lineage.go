package topictest

import (
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// commitOnly opens a session that names one partition and omits auto_partitioning_support. It confirms the partition
// without read_offset and grants no credit. It returns the partition session ID and the partition's end.
func (s *subject) commitOnly(partition int64) (r *reader, session, end int64) {
	s.Helper()
	r, m := s.tryRead(&Ydb_Topic.StreamReadMessage_InitRequest{
		Consumer:           "c",
		TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: s.path, PartitionIds: []int64{partition}}},
	})
	if m.GetInitResponse() == nil {
		s.Fatalf("a read session was rejected: %v", m)
	}
	start := r.start()
	if got := start.GetPartitionSession().GetPartitionId(); got != partition {
		s.Fatalf("the session that names partition %d got %d", partition, got)
	}
	session = start.GetPartitionSession().GetPartitionSessionId()
	r.confirm(session, nil, nil)
	return r, session, start.GetPartitionOffsets().GetEnd()
}

// splitAndFillChild splits partition 0 and writes one message to its child 1.
func (s *subject) splitAndFillChild() {
	s.Helper()
	s.split()
	s.mustOpen(toPartition("of the child", 1)).write(msg(1, "x"))
}

// logCommit logs what the server does with the commit that the session has just sent. Versions differ in that.
func (r *reader) logCommit(what string) {
	r.s.Helper()
	timeout := time.AfterFunc(r.s.patience, r.close)
	defer timeout.Stop()
	for {
		m, err := r.stream.Recv()
		switch {
		case err != nil:
			r.s.saw("%s has no response after %v", what, r.s.patience)
			return
		case m.GetStatus() != Ydb.StatusIds_SUCCESS:
			r.s.saw("%s ends the session with %v", what, m.GetStatus())
			return
		case m.GetCommitOffsetResponse() != nil:
			r.s.saw("%s is accepted", what)
			return
		}
	}
}

func (s *subject) wantParentUncommitted() {
	s.Helper()
	if got := s.committed(0); got != 0 {
		s.Errorf("the parent is committed to %d", got)
	}
}

// lineageTests check what a gateway relies on to describe and commit the parents and children of a split. The comments
// name YDB's source files.
func lineageTests() []behaviour {
	return []behaviour{
		// ydb/core/ydb_convert/topic_description.cpp
		{"DescribeTopic has the parents and children of every partition", func(s *subject) {
			s.split()
			want := []struct{ parents, children []int64 }{{nil, []int64{1, 2}}, {[]int64{0}, nil}, {[]int64{0}, nil}}
			got := s.describe().GetPartitions()
			if len(got) != len(want) {
				s.Fatalf("partitions are %v", got)
			}
			for i, p := range got {
				if !slices.Equal(p.GetParentPartitionIds(), want[i].parents) || !slices.Equal(p.GetChildPartitionIds(), want[i].children) {
					s.Errorf("partition %d is %v", i, p)
				}
			}
		}},
		// ydb/core/persqueue/pqrb/read_balancer__balancing.cpp
		{"a named child is assigned without its parent", func(s *subject) {
			s.split()
			r, session, _ := s.commitOnly(2)
			r.wantNothing(session)
		}},
		// partition_actor.cpp MakeCommit
		{"a session without credit, read_offset and auto_partitioning_support commits", func(s *subject) {
			s.create(nil)
			s.fill(3)
			r, session, _ := s.commitOnly(0)
			for _, offsets := range [][2]int64{{0, 2}, {2, 3}} {
				r.commit(session, offsets[0], offsets[1])
				r.committedTo(session, offsets[1])
				if got := s.committed(0); got != offsets[1] {
					s.Errorf("committed %d, want %d", got, offsets[1])
				}
			}
		}},
		// partition_actor.cpp SendCommit
		{"sessions that never read commit a parent and then its child", func(s *subject) {
			s.splitAndFillChild()
			for _, partition := range []int64{0, 1} {
				r, session, end := s.commitOnly(partition)
				r.commit(session, 0, end)
				r.committedTo(session, end)
				r.close()
				if got := s.committed(partition); got != end {
					s.Errorf("partition %d is committed to %d, want %d", partition, got, end)
				}
			}
		}},
		// read_session_actor.md SkippedParents
		{"a commit on a child does not commit a parent that another session holds without reading", func(s *subject) {
			s.splitAndFillChild()
			parent, held, _ := s.commitOnly(0)
			parent.wantNothing(held)
			r, session, end := s.commitOnly(1)
			r.commit(session, 0, end)
			r.logCommit("a commit on a child whose uncommitted parent another session holds")
			s.wantParentUncommitted()
		}},
		// partition_actor.cpp NotCommitedToFinishParents
		{"a commit on a child does not commit a parent that the session has read", func(s *subject) {
			s.splitAndFillChild()
			r := s.read("c")
			r.accept()
			r.credit(64 << 20)
			var child *Ydb_Topic.StreamReadMessage_PartitionSession
			for child.GetPartitionId() != 1 {
				child = r.recv().GetStartPartitionSessionRequest().GetPartitionSession()
			}
			r.confirm(child.GetPartitionSessionId(), nil, nil)
			r.commit(child.GetPartitionSessionId(), 0, 1)
			r.logCommit("a commit on a child whose uncommitted parent the session has read")
			s.wantParentUncommitted()
		}},
	}
}

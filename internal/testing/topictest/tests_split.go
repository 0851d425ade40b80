package topictest

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// createAuto creates a topic whose partitions split at 20 KiB/s over two seconds.
func (s *subject) createAuto(minActive int64) {
	s.Helper()
	s.create(func(r *Ydb_Topic.CreateTopicRequest) {
		r.PartitionWriteSpeedBytesPerSecond = 1 << 20
		r.PartitioningSettings = eager(minActive, minActive+1)
	})
}

// split creates a topic and splits its partition.
func (s *subject) split() {
	s.Helper()
	s.createAuto(1)
	s.overload()
}

// overload writes to partition 0 until it has split, and a description shows its children. YDB splits only a partition
// with several producers, so they are "a" and "b". It returns the last sequence number that was stored for "a".
func (s *subject) overload() (last int64) {
	s.Helper()
	a, b := s.producer("a"), s.producer("b")
	data := strings.Repeat("x", 100<<10)
	stored := func(w *writer, seqNo int64) bool {
		s.Helper()
		w.request(int32(Ydb_Topic.Codec_CODEC_RAW), msg(seqNo, data))
		m := w.recv()
		if m.GetWriteResponse() == nil && m.GetStatus() != Ydb.StatusIds_OVERLOADED {
			s.Fatalf("a write to a splitting partition answered %v", m)
		}
		return m.GetWriteResponse() != nil
	}
	hasChildren := func() bool { return len(s.describe().GetPartitions()) >= 3 }
	s.await("a split", func() bool {
		if !stored(a, last+1) {
			return true
		}
		last++
		return !stored(b, last) || hasChildren()
	})
	// The parent may reject writes before a description shows its children.
	s.await("the children", hasChildren)
	return last
}

// wantInactive checks the status of a session whose partition is inactive or missing. The partition chooser of 2024,
// and any node that has not yet received the new partitions, returns UNAVAILABLE. A gateway describes the topic again
// after either status.
func (s *subject) wantInactive(what string, got Ydb.StatusIds_StatusCode) {
	s.Helper()
	s.wantOneOf(what, got, Ydb.StatusIds_OVERLOADED, Ydb.StatusIds_UNAVAILABLE)
}

// awaitEnd reads partition 0 until the session is notified of its end and of its children 1 and 2.
func (r *reader) awaitEnd(session int64) {
	r.s.Helper()
	m := r.recv()
	for m.GetReadResponse() != nil {
		m = r.recv()
	}
	end := m.GetEndPartitionSession()
	if end.GetPartitionSessionId() != session || !slices.Equal(end.GetChildPartitionIds(), []int64{1, 2}) {
		r.s.Fatalf("got %v, want the end of the parent", m)
	}
}

func splitTests() []behaviour {
	return []behaviour{
		// RangeFromShardNumber, schemeshard__operation_create_pq.cpp
		{"pre-split partitions divide the key space", func(s *subject) {
			s.createAuto(2)
			p := s.describe().GetPartitions()
			half := append([]byte{0x7f}, bytes.Repeat([]byte{0xff}, 14)...)
			half = append(half, 0xfe)
			lower, upper := p[0].GetKeyRange(), p[1].GetKeyRange()
			unbounded := len(lower.GetFromBound()) == 0 && len(upper.GetToBound()) == 0
			meetAtHalf := bytes.Equal(lower.GetToBound(), half) && bytes.Equal(upper.GetFromBound(), half)
			if !unbounded || !meetAtHalf {
				s.Errorf("partitions are %v", p)
			}
		}},
		// partition_chooser_impl__sm_chooser_actor.h GetOwnershipFast
		{"a session to a missing partition gets a status that is retried", func(s *subject) {
			s.createAuto(1)
			s.wantInactive("opening a write session on a missing partition", s.open(toPartition("p", 7)).status)
		}},
		{"a split leaves an inactive parent with two active children", func(s *subject) {
			s.split()
			p := s.describe().GetPartitions()
			parent := p[0]
			if parent.GetActive() || !slices.Equal(parent.GetChildPartitionIds(), []int64{1, 2}) {
				s.Errorf("the parent is %v", parent)
			}
			active := p[1].GetActive() && p[2].GetActive()
			bound := p[1].GetKeyRange().GetToBound()
			adjacent := len(bound) > 0 && bytes.Equal(bound, p[2].GetKeyRange().GetFromBound())
			if !active || !adjacent || !slices.Equal(p[1].GetParentPartitionIds(), []int64{0}) {
				s.Errorf("the children are %v %v", p[1], p[2])
			}
		}},
		// partition_chooser_impl__abstract_chooser_actor.h StartCheckPartitionRequest
		{"a session to the parent of a split gets a status that is retried", func(s *subject) {
			s.split()
			s.wantInactive("opening a write session on a split partition", s.open(toPartition("late", 0)).status)
		}},
		// partition_write.cpp HandleOnWrite
		{"a parent that is described as inactive stores nothing more", func(s *subject) {
			s.createAuto(1)
			early := s.producer("early")
			s.overload()
			end := func() int64 {
				return s.describe().GetPartitions()[0].GetPartitionStats().GetPartitionOffsets().GetEnd()
			}
			before := end()
			early.request(int32(Ydb_Topic.Codec_CODEC_RAW), msg(1, "x"))
			s.wantInactive("writing to a split partition", early.recv().GetStatus())
			if after := end(); after != before {
				s.Errorf("the parent's end moved from %d to %d", before, after)
			}
		}},
		// partition_chooser_impl__sm_chooser_actor.h GetOldSeqNo
		{"a producer of the parent goes on at a child with its last_seq_no", func(s *subject) {
			s.createAuto(1)
			last := s.overload()
			w := s.mustOpen(func(i *writeInit) { i.ProducerId = "a" })
			if w.init.GetPartitionId() == 0 || w.init.GetLastSeqNo() != last {
				s.Errorf("init response %v (%v), want a child and %d", w.init, w.status, last)
			}
		}},
		// read_balancer__balancing.cpp RegisterReadingSession
		{"a session gets the partitions that it names, also a child of an unfinished parent", func(s *subject) {
			s.split()
			parent := s.read("c", 0)
			id, _ := parent.accept()
			if _, partition := s.read("c", 2).accept(); partition != 2 {
				s.Errorf("the session that names partition 2 got %d", partition)
			}
			parent.credit(64 << 20)
			parent.awaitEnd(id)
			parent.wantNothing(id)
		}},
		{"the parent comes first, then its end, then the children", func(s *subject) {
			s.split()
			r := s.read("c")
			id, partition := r.accept()
			if partition != 0 {
				s.Fatalf("partition %d comes first", partition)
			}
			r.wantNothing(id)
			r.credit(64 << 20)
			r.awaitEnd(id)
			_, left := r.accept()
			_, right := r.accept()
			if left+right != 3 {
				s.Errorf("children %d and %d", left, right)
			}
		}},
	}
}

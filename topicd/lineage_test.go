package topicd

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// These tests have five generations of partitions: 0 splits into 1 and 2, 1 into 3 and 4, 3 into 5 and 6, and 5 into
// 7 and 8. Some generations have no state of their own, and a walk over the relatives must not end there.
const youngest = 7

var ancestorsOfYoungest = []int64{0, 1, 3, 5}

// createGenerations creates the topic "t" with the consumer "c". It calls use while the given ancestor is active, and
// finally writes one message to the youngest partition.
func (ts *testServer) createGenerations(t *testing.T, control *Control, ancestor int64, use func()) {
	t.Helper()
	ts.createAuto(t, "t", scaleUp, 1, 0, "c")
	for _, id := range ancestorsOfYoungest {
		if id == ancestor {
			use()
		}
		ts.splitAndDescribe(t, control, id)
	}
	ts.fill(t, "t", youngest, 1)
}

// eachAncestor runs test on a new server for each ancestor of the youngest partition.
func eachAncestor(t *testing.T, profile Profile, test func(t *testing.T, ts *testServer, control *Control, ancestor int64)) {
	t.Helper()
	for _, ancestor := range ancestorsOfYoungest {
		t.Run(fmt.Sprintf("profile %q, ancestor %d", profile, ancestor), func(t *testing.T) {
			control := NewControl()
			virtual(t, Options{Profile: profile, Control: control}, func(t *testing.T, ts *testServer) { test(t, ts, control, ancestor) })
		})
	}
}

// offsetsWith returns the offsets of all partitions. Those that are not given are 0.
func offsetsWith(given map[int64]int64) []int64 {
	offsets := make([]int64, youngest+2)
	for id, offset := range given {
		offsets[id] = offset
	}
	return offsets
}

func TestCommitOffsetReachesEveryGeneration(t *testing.T) {
	for _, profile := range []Profile{"", ProfileNewest} {
		eachAncestor(t, profile, func(t *testing.T, ts *testServer, control *Control, ancestor int64) {
			ts.createGenerations(t, control, ancestor, func() { ts.fill(t, "t", ancestor, 3) })
			ts.fill(t, "t", youngest+1, 2)

			ts.commitOffsetOf(t, youngest, 1)
			ts.commitOffsetOf(t, youngest+1, 2)
			ts.wantOffsets(t, "after the commits", offsetsWith(map[int64]int64{ancestor: 3, youngest: 1, youngest + 1: 2})...)

			ts.commitOffsetOf(t, ancestor, 1)
			ts.wantOffsets(t, "after the rewind", offsetsWith(map[int64]int64{ancestor: 1})...)
		})
	}
}

func TestCommitOffsetEndsTheSessionsOfAllDescendants(t *testing.T) {
	eachAncestor(t, ProfileNewest, func(t *testing.T, ts *testServer, control *Control, ancestor int64) {
		ts.createGenerations(t, control, ancestor, func() { ts.fill(t, "t", ancestor, 3) })
		ts.commitOffsetOf(t, ancestor, 3)
		sessions := make(map[int64]*holder)
		for _, id := range []int64{4, 6, 8} {
			ts.fill(t, "t", id, 1)
			sessions[id] = ts.holdPartitions(t, nil, id)
		}

		ts.commitOffsetOf(t, ancestor, 3) // A lower offset would fail the commits below for another reason.
		for id, parent := range map[int64]int64{4: 1, 6: 3, 8: 5} {
			sessions[id].commitTo(id, 1)
			status := sessions[id].lastStatus()
			if descends := parent >= ancestor; (status != Ydb.StatusIds_SUCCESS) != descends {
				t.Errorf("the session of partition %d has the status %v; want it ended: %t", id, status, descends)
			}
		}
	})
}

func TestCommitWaitsForAnAncestorOfAnyGeneration(t *testing.T) {
	eachAncestor(t, "", func(t *testing.T, ts *testServer, control *Control, ancestor int64) {
		ts.createGenerations(t, control, ancestor, func() { ts.fill(t, "t", ancestor, 3) })

		ts.holdPartitions(t, nil, youngest).commitTo(youngest, 1)
		ts.wantOffsets(t, "before the ancestor's commit", offsetsWith(nil)...)

		ts.holdPartitions(t, nil, ancestor).commitTo(ancestor, 3)
		ts.wantOffsets(t, "after the ancestor's commit", offsetsWith(map[int64]int64{ancestor: 3, youngest: 1})...)
	})
}

func TestClusterRejectsACommitBelowAnyUnfinishedAncestor(t *testing.T) {
	eachAncestor(t, ProfileNewest, func(t *testing.T, ts *testServer, control *Control, ancestor int64) {
		ts.createGenerations(t, control, ancestor, func() { ts.fill(t, "t", ancestor, 3) })

		h := ts.holdPartitions(t, nil, youngest)
		h.commitTo(youngest, 1)
		if got := h.lastStatus(); got != Ydb.StatusIds_UNAVAILABLE {
			t.Errorf("the session has the status %v, want UNAVAILABLE", got)
		}
	})
}

func TestForcedCommitReachesEveryGeneration(t *testing.T) {
	eachAncestor(t, "", func(t *testing.T, ts *testServer, control *Control, ancestor int64) {
		control.CommitAncestors()
		ts.createGenerations(t, control, ancestor, func() { ts.fill(t, "t", ancestor, 3) })

		ts.holdPartitions(t, nil, youngest).commitTo(youngest, 1)
		ts.wantOffsets(t, "after the commit", offsetsWith(map[int64]int64{ancestor: 3, youngest: 1})...)
	})
}

func TestPartitionIsAssignedOnlyAfterAllItsAncestors(t *testing.T) {
	eachAncestor(t, "", func(t *testing.T, ts *testServer, control *Control, ancestor int64) {
		ts.createGenerations(t, control, ancestor, func() { ts.fill(t, "t", ancestor, 3) })

		r := ts.splitAwareReader(t)
		held := ts.heldBy(t)[0]
		if slices.Contains(held, youngest) {
			t.Errorf("the session holds %v, want partition %d to wait", held, youngest)
		}

		var session int64
		for range held {
			if started := r.recvStart().GetPartitionSession(); started.GetPartitionId() == ancestor {
				session = started.GetPartitionSessionId()
			}
		}
		r.confirm(session, nil, nil)
		r.commit(session, 0, 3)
		if held := ts.heldBy(t)[0]; !slices.Contains(held, youngest) {
			t.Errorf("after the ancestor's commit, the session holds %v, want also partition %d", held, youngest)
		}
	})
}

func TestDeduplicationIDsOfEveryGenerationCount(t *testing.T) {
	eachAncestor(t, "", func(t *testing.T, ts *testServer, control *Control, ancestor int64) {
		ts.createGenerations(t, control, ancestor, func() { ts.mustWriter(t, "t", "p", ancestor).writeID(1, "inherited") })
		ts.mustWriter(t, "t", "q", 6).writeID(1, "of another branch")

		w := ts.mustWriter(t, "t", "r", youngest)
		if w.writeID(1, "inherited") {
			t.Error("the ID of an ancestor was written again")
		}
		if !w.writeID(2, "of another branch") {
			t.Error("the ID of a partition that is no ancestor counts as a duplicate")
		}
	})
}

func TestProducerContinuesInADescendantOfAnyGeneration(t *testing.T) {
	eachAncestor(t, "", func(t *testing.T, ts *testServer, control *Control, ancestor int64) {
		const producers = 40 // enough for a key in each branch
		ts.createGenerations(t, control, ancestor, func() {
			for i := range int64(producers) {
				ts.mustWriter(t, "t", fmt.Sprint("p", i), ancestor).write(i+1, "x")
			}
		})
		active := []int64{2, 4, 6, 7, 8}
		descendants := active[slices.Index(ancestorsOfYoungest, ancestor):]

		for i := range int64(producers) {
			producer := fmt.Sprint("p", i)
			want := descendants
			if byKey := int64(ts.tree.topics()[0].byProducer(producer).id); slices.Contains(descendants, byKey) {
				want = []int64{byKey}
			}

			_, response := ts.openWriter(t, &Ydb_Topic.StreamWriteMessage_InitRequest{Path: "t", ProducerId: producer, GetLastSeqNo: true})
			if got := response.GetInitResponse(); !slices.Contains(want, got.GetPartitionId()) || got.GetLastSeqNo() != i+1 {
				t.Errorf("%s got %v, want one of the partitions %v and the sequence number %d", producer, response, want, i+1)
			}
		}
	})
}

package topicd

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// raiseBehindBacklog creates the topic "t" with three messages in partition 0, and raises its minimum to 4. Partitions
// 1 and 2 are then empty and inactive, and 3 to 6 are their children.
func (ts *testServer) raiseBehindBacklog(t *testing.T) {
	t.Helper()
	ts.createAuto(t, "t", scaleUp, 1, 0, "c")
	ts.fill(t, "t", 0, 3)
	wantStatus(t, success)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: "t", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(4))},
	}))
}

// splitAwareReader opens a session of the consumer "c" with auto_partitioning_support.
func (ts *testServer) splitAwareReader(t *testing.T) *reader {
	t.Helper()
	r, _ := ts.openReader(t, &Ydb_Topic.StreamReadMessage_InitRequest{
		Consumer: "c", AutoPartitioningSupport: true,
		TopicsReadSettings: []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: "t"}},
	})
	return r
}

// findGroup returns the group of the consumer "c".
func (ts *testServer) findGroup(t *testing.T) *group {
	t.Helper()
	topic, err := ts.findTopic(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	return topic.group("c")
}

// heldBy returns the partitions that each session of the consumer "c" holds, in the order of the group's members.
func (ts *testServer) heldBy(t *testing.T) [][]uint32 {
	t.Helper()
	synctest.Wait()

	g := ts.findGroup(t)
	g.mu.Lock()
	defer g.mu.Unlock()
	held := make([][]uint32, len(g.members))
	for _, id := range slices.Sorted(maps.Keys(g.owner)) {
		i := slices.Index(g.members, g.owner[id].member)
		held[i] = append(held[i], id)
	}
	return held
}

func TestGrandchildrenWaitForAllAncestors(t *testing.T) {
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.raiseBehindBacklog(t)
		first := ts.splitAwareReader(t)
		root := first.recvStart().GetPartitionSession().GetPartitionSessionId()
		first.confirm(root, nil, nil)
		ts.splitAwareReader(t)
		ts.wantHeld(t, "while partition 0 is unread", "[[0] []]")

		first.credit(1 << 20)
		first.take(3)
		ts.wantHeld(t, "while partition 0 is read but not committed", "[[0 1 2 3 4 5 6] []]")

		// The successor must read partition 0 again, and so may not get ahead of it either.
		ts.findGroup(t).restart()
		ts.wantHeld(t, "after a restart", "[[0] []]")
	})
}

func TestCommitOnGrandchildWaitsForAllAncestors(t *testing.T) {
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.raiseBehindBacklog(t)
		ts.fill(t, "t", 3, 1)
		r := ts.mustReader(t, "t", "c", 3)
		session := r.recvStart().GetPartitionSession().GetPartitionSessionId()
		r.confirm(session, nil, nil)

		r.commit(session, 0, 1)
		synctest.Wait()
		if got := ts.offsets(t)[3]; got != 0 {
			t.Fatalf("partition 3 is committed to %d before partition 0 is finished", got)
		}

		ts.commitOffsetOf(t, 0, 3)
		if got := r.recvCommitted(); got != 1 {
			t.Errorf("partition 3 is committed to %d, want 1", got)
		}
	})
}

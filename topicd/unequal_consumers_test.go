package topicd

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

// setOffsets commits a consumer of "t" to one offset in each partition.
func (ts *testServer) setOffsets(t *testing.T, consumer string, offsets ...int64) {
	t.Helper()
	for id, offset := range offsets {
		request := &Ydb_Topic.CommitOffsetRequest{Path: "t", Consumer: consumer, PartitionId: int64(id), Offset: offset}
		wantStatus(t, success)(ts.client.CommitOffset(t.Context(), request))
	}
}

func (ts *testServer) wantOffsetsOf(t *testing.T, consumer string, want ...int64) {
	t.Helper()
	synctest.Wait()
	var got []int64
	for _, p := range ts.describeConsumer(t, "t", consumer).GetPartitions() {
		got = append(got, p.GetPartitionConsumerStats().GetCommittedOffset())
	}

	if !slices.Equal(got, want) {
		t.Errorf("the offsets of %s are %v, want %v", consumer, got, want)
	}
}

// withUnequalConsumers runs a test on the topic "t", in each of whose three partitions another consumer is the slowest.
func withUnequalConsumers(t *testing.T, test func(t *testing.T, ts *testServer)) {
	t.Helper()
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 3, "a", "b", "c")
		for id := range 3 {
			ts.fill(t, "t", int64(id), 6+id)
		}
		ts.setOffsets(t, "a", 1, 5, 4)
		ts.setOffsets(t, "b", 4, 2, 6)
		ts.setOffsets(t, "c", 2, 4, 3)

		test(t, ts)
	})
}

func TestEvictionStopsAtTheSlowestConsumerOfEachPartition(t *testing.T) {
	withUnequalConsumers(t, func(t *testing.T, ts *testServer) {
		runs, _, err := ts.finishedRuns()
		testcheck.Must(t, err)

		var ends []int64
		for _, r := range runs {
			ends = append(ends, r.end)
		}
		if want := []int64{1, 2, 3}; !slices.Equal(ends, want) {
			t.Errorf("the messages below %v may be evicted, want %v", ends, want)
		}
	})
}

func TestAlterChangesEachConsumerInEachPartition(t *testing.T) {
	withUnequalConsumers(t, func(t *testing.T, ts *testServer) {
		for _, request := range []*Ydb_Topic.AlterTopicRequest{
			{Path: "t", DropConsumers: []string{"c", "a"}},
			{Path: "t", AddConsumers: []*Ydb_Topic.Consumer{{Name: "a", Important: true}, {Name: "c"}}},
			{Path: "t", AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: "c", SetImportant: new(true)}, {Name: "a", SetImportant: new(false)}}},
		} {
			wantStatus(t, success)(ts.client.AlterTopic(t.Context(), request))
		}

		ts.wantOffsetsOf(t, "a", 0, 0, 0)
		ts.wantOffsetsOf(t, "b", 4, 2, 6)
		ts.wantOffsetsOf(t, "c", 0, 0, 0)
		for _, c := range ts.describe(t, "t").GetConsumers() {
			if want := c.GetName() == "c"; c.GetImportant() != want {
				t.Errorf("%s is important: %t, want %t", c.GetName(), c.GetImportant(), want)
			}
		}
	})
}

func TestCommitRequestWithSeveralPartitionsAndRanges(t *testing.T) {
	withUnequalConsumers(t, func(t *testing.T, ts *testServer) {
		const unknownSession = 999
		h := ts.holdPartitions(t, nil, 0, 1, 2)

		h.send(&readFromClient{ClientMessage: &Ydb_Topic.StreamReadMessage_FromClient_CommitOffsetRequest{
			CommitOffsetRequest: &Ydb_Topic.StreamReadMessage_CommitOffsetRequest{
				CommitOffsets: []*Ydb_Topic.StreamReadMessage_CommitOffsetRequest_PartitionCommitOffset{
					{PartitionSessionId: h.sessions[2], Offsets: []*Ydb_Topic.OffsetsRange{{Start: 5, End: 7}, {Start: 3, End: 5}}},
					{PartitionSessionId: unknownSession, Offsets: []*Ydb_Topic.OffsetsRange{{Start: 4, End: 5}}},
					{PartitionSessionId: h.sessions[0], Offsets: []*Ydb_Topic.OffsetsRange{{Start: 2, End: 3}, {Start: 4, End: 6}}},
				},
			},
		}})

		ts.wantOffsetsOf(t, "c", 3, 4, 7)
		ts.wantOffsetsOf(t, "a", 1, 5, 4)
	})
}

func TestCommitsReachEveryGenerationOfPartitions(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		ts.createLineage(t, control)
		ts.splitAndDescribe(t, control, 1)
		ts.fill(t, "t", 2, 4)
		ts.fill(t, "t", 4, 5)

		ts.commitOffsetOf(t, 4, 1)
		ts.wantOffsetsOf(t, "c", 3, 2, 0, 0, 1)

		ts.commitOffsetOf(t, 2, 4)
		ts.commitOffsetOf(t, 0, 1)
		ts.wantOffsetsOf(t, "c", 1, 0, 0, 0, 0)

		control.CommitAncestors()
		ts.holdPartitions(t, nil, 0, 1, 4).commitTo(4, 5)
		ts.wantOffsetsOf(t, "c", 3, 2, 0, 0, 5)
	})
}

// Otherwise a later consumer with the same name would skip the messages of the partitions that have split.
func TestDroppedConsumerLosesItsOffsetsInEveryGeneration(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		ts.createLineage(t, control)
		ts.commitOffsetOf(t, 1, 1)
		ts.wantOffsetsOf(t, "c", 3, 1, 0)

		drop := &Ydb_Topic.AlterTopicRequest{Path: "t", DropConsumers: []string{"c"}}
		wantStatus(t, success)(ts.client.AlterTopic(t.Context(), drop))

		add := &Ydb_Topic.AlterTopicRequest{Path: "t", AddConsumers: []*Ydb_Topic.Consumer{{Name: "c"}}}
		wantStatus(t, success)(ts.client.AlterTopic(t.Context(), add))

		ts.wantOffsetsOf(t, "c", 0, 0, 0)
	})
}

func TestSplitOfSeveralPartitionsEndsEachForEachConsumer(t *testing.T) {
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.createAuto(t, "t", scaleUp, 2, 8, "a", "b")
		sessions := make(map[*reader]int64)
		for _, consumer := range []string{"a", "b"} {
			for id := range int64(2) {
				r := ts.awareReader(t, consumer, id)
				sessions[r] = r.accept(id)
				r.credit(1 << 20)
			}
		}
		synctest.Wait()

		wantStatus(t, success)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: "t", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(4))},
		}))

		for r, session := range sessions {
			r.recvEnd(session)
		}
	})
}

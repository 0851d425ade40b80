package topicd

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// expectHits records the hits of a test that makes one call at a time, and compares them when it ends.
func expectHits(t *testing.T, control *Control, want ...Hit) {
	t.Helper()
	var got []Hit
	control.OnHit(func(h Hit) { got = append(got, h) })
	t.Cleanup(func() {
		if !slices.Equal(got, want) {
			t.Errorf("hits %v, want %v", got, want)
		}
	})
}

func hitsOfEachDescribe(fault string) []Hit {
	return []Hit{{fault, "DescribeTopic", "/local/t"}, {fault, "DescribeConsumer", "/local/t"}, {fault, "DescribePartition", "/local/t"}}
}

func TestIncompleteDescriptions(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		ts.splitAndDescribe(t, control, 1)
		ts.createTopic(t, "other", 2)
		expectHits(t, control, hitsOfEachDescribe("IncompleteDescriptions")...)
		control.IncompleteDescriptions("t", 99, 1) // there is no such partition
		control.IncompleteDescriptions("t", 1, 3)

		wantText(t, "another topic", listed(ts.describe(t, "other").GetPartitions()...), "0 1")
		wantText(t, "another partition", listed(ts.describePartition(t, 2)), "2")
		wantText(t, "DescribeTopic", listed(ts.describe(t, "t").GetPartitions()...), "0 2")
		want := "0 2"
		if imitatesStable(profile) {
			want = "0 1? 2"
		}
		wantText(t, "DescribeConsumer", listed(ts.describeConsumer(t, "t", "c").GetPartitions()...), want)
		wantText(t, "DescribePartition", listed(ts.describePartition(t, 1)), "1?")
		wantText(t, "after the fault", listed(ts.describe(t, "t").GetPartitions()...), "0 1 2 3 4")

		release := control.IncompleteDescriptions("t", 1, 3)
		release()
		wantText(t, "after its release", listed(ts.describe(t, "t").GetPartitions()...), "0 1 2 3 4")
	})
}

func TestFailLookups(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		expectHits(t, control, hitsOfEachDescribe("FailLookups")...)
		code := Ydb.StatusIds_INTERNAL_ERROR
		if imitatesStable(profile) {
			code = Ydb.StatusIds_GENERIC_ERROR
		}
		fails := wantStatus(t, code)
		control.FailLookups("t", 3)

		// The topic does not exist yet.
		op := fails(ts.client.DescribeTopic(t.Context(), &Ydb_Topic.DescribeTopicRequest{Path: "t"}))
		if hasText := len(op.GetIssues()) > 0; hasText == imitatesStable(profile) {
			t.Errorf("the issues are %v", op.GetIssues())
		}
		ts.createTopic(t, "t", 1, "c")
		ts.createTopic(t, "other", 1)
		ts.describe(t, "other")
		fails(ts.client.DescribeConsumer(t.Context(), &Ydb_Topic.DescribeConsumerRequest{Path: "t", Consumer: "c"}))
		fails(ts.DescribePartition(t.Context(), &Ydb_Topic.DescribePartitionRequest{Path: "/local/t"}))
		ts.describe(t, "t")
	})
}

func TestStaleDescriptions(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		stale := profile == "" || profile == ProfileMain || profile == ProfileStrict
		var hits []Hit
		if stale {
			hits = slices.Repeat([]Hit{{"StaleDescriptions", "DescribeTopic", "/local/t"}}, 2)
		}
		expectHits(t, control, hits...)
		wantStaleOnce := func(before, after string) {
			t.Helper()
			shape := func() string {
				d := ts.describe(t, "t")
				return fmt.Sprintf("%d partitions, %d consumers", len(d.GetPartitions()), len(d.GetConsumers()))
			}
			control.StaleDescriptions("t", 1)
			if stale {
				wantText(t, "the stale description", shape(), before)
			}
			wantText(t, "the current description", shape(), after)
		}
		ts.createLineage(t, control)
		wantStaleOnce("1 partitions, 1 consumers", "3 partitions, 1 consumers")
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{Path: "t", AddConsumers: []*Ydb_Topic.Consumer{{Name: "d"}}}))
		wantStaleOnce("3 partitions, 1 consumers", "3 partitions, 2 consumers")
	})
}

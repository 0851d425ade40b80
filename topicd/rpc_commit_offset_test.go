package topicd

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

func TestCommitOffsetInSessionSkipsNoMessageOfParent(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, _ Profile) {
		ts.createLineage(t, control)
		ts.holdPartitions(t, nil, 0)
		ts.holdPartitions(t, nil, 1)
		id := ts.describeConsumer(t, "t", "c").GetPartitions()[1].GetPartitionConsumerStats().GetReadSessionId()
		_, err := ts.client.CommitOffset(t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: "t", Consumer: "c", PartitionId: 1, Offset: 1, ReadSessionId: id})
		testcheck.Must(t, err)

		if got := ts.offsets(t); got[0] != 0 {
			t.Errorf("the offsets are %v, although another session holds the parent", got)
		}
	})
}

func TestCommitOffsetOutsideRetainedRange(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		set := func(offset int64) string {
			res, err := ts.client.CommitOffset(t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: "t", Consumer: "c", Offset: offset})
			testcheck.Must(t, err)
			return fmt.Sprint(res.GetOperation().GetStatus(), " ", ts.offsets(t)[0])
		}
		want := func(what, got string, accepted bool, stored, kept int) {
			t.Helper()
			if want := map[bool]string{true: fmt.Sprint("SUCCESS ", stored), false: fmt.Sprint("BAD_REQUEST ", kept)}[accepted]; got != want {
				t.Errorf("%s: got %s, want %s", what, got, want)
			}
		}
		ts.createSplittable(t)
		ts.fill(t, "t", 0, 2)
		testcheck.Must(t, control.Expire("t"))
		want("below the start", set(1), slices.Contains([]Profile{"", ProfileNewest, ProfileMain}, profile), 2, 0)

		w := ts.mustWriter(t, "t", "other", 0)
		w.request(1, message(1, "x"))
		w.acks()
		ts.commitOffsetOf(t, 0, 2)
		ts.splitAndDescribe(t, control, 0)
		want("beyond the end of a parent", set(9), profile != "" && profile != Profile244, 3, 2)
		ts.commitOffsetOf(t, 0, 3)
		want("rewinding a finished parent", set(2), profile != Profile244, 2, 3)
	})
}

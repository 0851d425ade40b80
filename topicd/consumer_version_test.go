package topicd

import (
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

func TestConsumerVersion(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, _ Profile) {
		ts.createLineage(t, control)
		for _, step := range []struct {
			value     string
			status    Ydb.StatusIds_StatusCode
			described string
			resets    bool
		}{
			{"0", success, "", false},
			{"7", success, "7", true},
			{"007", success, "7", false},
			{"seven", Ydb.StatusIds_BAD_REQUEST, "7", false},
			{"4294967296", Ydb.StatusIds_BAD_REQUEST, "7", false},
			{"", success, "", true},
		} {
			ts.commitOffsetOf(t, 0, 3)
			ts.commitOffsetOf(t, 1, 1)
			wantStatus(t, step.status)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
				Path: "t", AlterConsumers: []*Ydb_Topic.AlterConsumer{{Name: "c", AlterAttributes: map[string]string{"_version": step.value}}},
			}))

			if got := ts.describe(t, "t").GetConsumers()[0].GetAttributes()["_version"]; got != step.described {
				t.Errorf("after setting %q, the version is %q, want %q", step.value, got, step.described)
			}
			want := []int64{3, 1, 0}
			if step.resets {
				want = []int64{0, 0, 0}
			}
			ts.wantOffsets(t, "after setting "+step.value, want...)
		}

		wantStatus(t, Ydb.StatusIds_BAD_REQUEST)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: "t", AddConsumers: []*Ydb_Topic.Consumer{{Name: "d", Attributes: map[string]string{"_version": "-1"}}},
		}))
	})
}

func TestConsumerDroppedAndAddedAtOnce(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		ts.commitOffsetOf(t, 0, 2)
		wantStatus(t, success)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: "t", DropConsumers: []string{"c"}, AddConsumers: []*Ydb_Topic.Consumer{{Name: "c"}},
		}))

		if kept := ts.offsets(t)[0] == 2; kept != (profile != "") {
			t.Errorf("the offsets are %v", ts.offsets(t))
		}
	})
}

package topicd

import (
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

func TestDatabaseLimits(t *testing.T) {
	for text, quotas := range map[string]Quotas{
		"paths count limit exceeded, limit: 2, paths: 2, delta: 1":                  {Paths: 2},
		"shards count limit exceeded (in subdomain), limit: 3, shards: 2, delta: 2": {Shards: 3},
		"data stream shards limit exceeded, limit: 1":                               {Partitions: 1},
	} {
		control := NewControl()
		virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
			control.SetQuotas(quotas)
			ts.createAuto(t, "dir/a", scaleUp, 1, 0)
			op := wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "dir/b"}))
			if got := op.GetIssues()[0].GetMessage(); !strings.HasPrefix(got, text) {
				t.Errorf("issue %q, want %q", got, text)
			}
			if err := control.Split("dir/a", 0); (err == nil) != (quotas.Paths > 0) {
				t.Errorf("a split under %+v: %v", quotas, err)
			}
			wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "dir/a"}))
			ts.createTopic(t, "dir/b", 1)
		})
	}
}

func TestSchemaOperationQuota(t *testing.T) {
	testsize.Slow(t)
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		control.SetQuotas(Quotas{SchemaOperations: []RateLimit{{Count: 2, Per: time.Minute}, {Count: 3, Per: 24 * time.Hour}}})
		create := func(want Ydb.StatusIds_StatusCode) {
			t.Helper()
			wantStatus(t, want)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "t"}))
		}
		create(Ydb.StatusIds_SUCCESS)
		create(Ydb.StatusIds_ALREADY_EXISTS)
		create(Ydb.StatusIds_OVERLOADED)
		ts.describe(t, "t")
		testcheck.Sleep(time.Minute)
		create(Ydb.StatusIds_ALREADY_EXISTS)
		testcheck.Sleep(time.Hour)
		create(Ydb.StatusIds_OVERLOADED)
		testcheck.Sleep(8 * time.Hour)
		create(Ydb.StatusIds_ALREADY_EXISTS)
		if n := control.SchemaOperations(); n != 6 {
			t.Errorf("%d schema operations counted, want 6", n)
		}
	})
}

func TestProfileQuotas(t *testing.T) {
	virtual(t, Options{Profile: ProfileServerless}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 100)
		for range 29 {
			wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "u"}))
		}
		wantStatus(t, Ydb.StatusIds_OVERLOADED)(ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "t"}))
	})
	for profile, want := range map[Profile]int{"": 0, ProfileNewest: 10_000} {
		virtual(t, Options{Profile: profile}, func(t *testing.T, ts *testServer) {
			if got := ts.quotas.limits.Paths; got != want {
				t.Errorf("profile %q allows %d paths, want %d", profile, got, want)
			}
		})
	}
}

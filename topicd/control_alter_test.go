package topicd

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testcheck"
)

func addConsumer(name string) *Ydb_Topic.AlterTopicRequest {
	return &Ydb_Topic.AlterTopicRequest{Path: "t", AddConsumers: []*Ydb_Topic.Consumer{{Name: name}}}
}

func wantIssue(t *testing.T, op *Ydb_Operations.Operation, text string) {
	t.Helper()
	if len(op.GetIssues()) == 0 || !strings.Contains(op.GetIssues()[0].GetMessage(), text) {
		t.Errorf("issues %v, want %q", op.GetIssues(), text)
	}
}

func TestConcurrentAltersConflict(t *testing.T) {
	for profile, texts := range map[Profile][2]string{
		ProfileNewest: {"is under operation", "in ApplyIf section"},
		ProfileMain:   {"StatusMultipleModifications", "StatusPreconditionFailed"},
	} {
		control := NewControl()
		virtual(t, Options{Control: control, Profile: profile}, func(t *testing.T, ts *testServer) {
			ts.createTopic(t, "t", 1)
			control.SlowAlters(time.Second)
			var calls sync.WaitGroup
			calls.Go(func() { wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.AlterTopic(t.Context(), addConsumer("a"))) })
			testcheck.Sleep(200 * time.Millisecond)
			calls.Go(func() {
				wantIssue(t, wantStatus(t, Ydb.StatusIds_OVERLOADED)(ts.client.AlterTopic(t.Context(), addConsumer("b"))), texts[0])
			})
			testcheck.Sleep(600 * time.Millisecond)
			wantIssue(t, wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(ts.client.AlterTopic(t.Context(), addConsumer("c"))), texts[1])
			calls.Wait()
			wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.AlterTopic(t.Context(), addConsumer("c")))
			if got := ts.describe(t, "t").GetConsumers(); len(got) != 2 {
				t.Errorf("consumers %v, want a and c", got)
			}
		})
	}
}

func TestProfileErrorTexts(t *testing.T) {
	for _, profile := range Profiles() {
		limit, quota := "paths count limit exceeded", "number of schema operations"
		if profile == ProfileMain || profile == ProfileStrict {
			limit, quota = "Failed to execute operation: StatusResourceExhausted", "Failed to execute operation: StatusQuotaExceeded"
		}
		control := NewControl()
		virtual(t, Options{Control: control, Profile: profile}, func(t *testing.T, ts *testServer) {
			control.SetQuotas(Quotas{Paths: 1, SchemaOperations: []RateLimit{{Count: 2, Per: time.Hour}}})
			ts.createTopic(t, "t", 1)
			req := &Ydb_Topic.CreateTopicRequest{Path: "u"}
			wantIssue(t, wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(ts.client.CreateTopic(t.Context(), req)), limit)
			wantIssue(t, wantStatus(t, Ydb.StatusIds_OVERLOADED)(ts.client.CreateTopic(t.Context(), req)), quota)
		})
	}
}

func TestConsumerLimit(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		control.SetQuotas(Quotas{Consumers: 2})
		ts.createTopic(t, "t", 1, "a", "b")
		wantIssue(t, wantStatus(t, Ydb.StatusIds_BAD_REQUEST)(ts.client.AlterTopic(t.Context(), addConsumer("c"))), "is limited for 2")
		wantStatus(t, Ydb.StatusIds_BAD_REQUEST)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: "u", Consumers: []*Ydb_Topic.Consumer{{Name: "a"}, {Name: "b"}, {Name: "c"}},
		}))
	})
}

// Source: ydb/core/persqueue/public/schema/validation.cpp, ValidatePartitionStrategy.
func TestReservedStorageExcludesAutoPartitioning(t *testing.T) {
	ts := start(t, Options{})
	ts.createAuto(t, "t", scaleUp, 1, 0)
	wantIssue(t, wantStatus(t, Ydb.StatusIds_BAD_REQUEST)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: "t", SetRetentionStorageMb: proto.Int64(50 << 10),
	})), "incompatible")
	wantIssue(t, wantStatus(t, Ydb.StatusIds_BAD_REQUEST)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: "u", RetentionStorageMb: 50 << 10,
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{Strategy: scaleUp}},
	})), "incompatible")
}

package topicd

import (
	"testing"

	"github.com/fullstorydev/grpchan/inprocgrpc"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// The private directory cannot be accessed over the network, and all other paths can.
func TestPrivateDirectory(t *testing.T) {
	ts := start(t, Options{Private: "/local/state"})
	raw := new(inprocgrpc.Channel)
	ts.Register(raw)
	own := Ydb_Topic_V1.NewTopicServiceClient(raw)
	create := func(client Ydb_Topic_V1.TopicServiceClient, path string) Ydb.StatusIds_StatusCode {
		resp, err := client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: 1}})
		if err != nil {
			t.Fatal(err)
		}
		return resp.GetOperation().GetStatus()
	}
	if got := create(own, "/local/state/catalog"); got != Ydb.StatusIds_SUCCESS {
		t.Fatal(got)
	}
	if got := create(ts.client, "/local/statement"); got != Ydb.StatusIds_SUCCESS {
		t.Error(got)
	}
	denied := func(what string, got Ydb.StatusIds_StatusCode, err error) {
		t.Helper()
		if err != nil || got != Ydb.StatusIds_UNAUTHORIZED {
			t.Errorf("%s: %v, %v", what, got, err)
		}
	}
	denied("create", create(ts.client, "state/other"), nil)
	drop, err := ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "/local/state/catalog"})
	denied("drop", drop.GetOperation().GetStatus(), err)
	commit, err := ts.client.CommitOffset(t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: "local/../state/catalog", Consumer: "c"})
	if err == nil && commit.GetOperation().GetStatus() == Ydb.StatusIds_SUCCESS {
		t.Error("a commit by a detour is taken")
	}
	_, m := ts.openWriter(t, &Ydb_Topic.StreamWriteMessage_InitRequest{Path: "/local/state/catalog", ProducerId: "p"})
	if m.GetStatus() != Ydb.StatusIds_UNAUTHORIZED {
		t.Errorf("a writer: %v", m)
	}
}

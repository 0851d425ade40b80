package topicd

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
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

// The ordinary directory is open to network clients, and gets none of the disk's reserve.
func TestOrdinaryDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := &usageFS{FS: vfs.NewMem()}
		fs.avail.Store(1 << 40)
		ts, _ := startInMemory(t, Options{FS: fs, MinFreeBytes: 1 << 20, ReserveBytes: 1 << 10, Private: "/local/state", State: "/local/state", Ordinary: "/local/state/sns"})
		ts.createTopic(t, "state/sns/t", 1)
		wantStatus(t, Ydb.StatusIds_UNAUTHORIZED)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "state/sns2"}))
		w := ts.mustWriter(t, "state/sns/t", "p", 0)
		w.write(1, "a")
		fs.avail.Store(1<<20 - 1)
		w.request(1, message(2, "b"))
		w.wantEnd(Ydb.StatusIds_OVERLOADED, "Disk is full: messages are rejected until space is freed")
	})
}

package topicd

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Table_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Table"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

func TestChangefeed(t *testing.T) {
	fs := vfs.NewMem()
	ts, control := startControlled(t, Options{FS: fs})
	const feed = "shop/orders/updates"
	if err := control.CreateChangefeed(feed, 1); err != nil {
		t.Fatal(err)
	}
	if err := control.AppendChangefeed(feed, 0, []byte("a"), []byte("b")); err != nil {
		t.Fatal(err)
	}
	ts.stop()

	ts, control = startControlled(t, Options{FS: fs})
	ctx, ok, schemeErr := t.Context(), wantStatus(t, Ydb.StatusIds_SUCCESS), wantStatus(t, Ydb.StatusIds_SCHEME_ERROR)
	scheme, tables := Ydb_Scheme_V1.NewSchemeServiceClient(ts.conn), Ydb_Table_V1.NewTableServiceClient(ts.conn)
	var list Ydb_Scheme.ListDirectoryResult
	err := ok(scheme.ListDirectory(ctx, &Ydb_Scheme.ListDirectoryRequest{Path: "shop/orders"})).GetResult().UnmarshalTo(&list)
	if err != nil || list.GetSelf().GetType() != Ydb_Scheme.Entry_TABLE || len(list.GetChildren()) != 0 {
		t.Errorf("the table is listed as %v, %v", &list, err)
	}
	var table Ydb_Table.DescribeTableResult
	err = ok(tables.DescribeTable(ctx, &Ydb_Table.DescribeTableRequest{Path: "shop/orders"})).GetResult().UnmarshalTo(&table)
	if feeds := table.GetChangefeeds(); err != nil || len(feeds) != 1 || feeds[0].GetName() != "updates" {
		t.Errorf("the table is described as %v, %v", &table, err)
	}
	if d := ts.describe(t, feed); d.GetSelf().GetType() != Ydb_Scheme.Entry_TOPIC || len(d.GetAttributes()) != 0 {
		t.Errorf("the changefeed is described as %v", d)
	}

	schemeErr(ts.client.DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: feed}))
	schemeErr(ts.client.CreateTopic(ctx, &Ydb_Topic.CreateTopicRequest{Path: feed}))
	schemeErr(scheme.MakeDirectory(ctx, &Ydb_Scheme.MakeDirectoryRequest{Path: "shop/orders/dir"}))
	schemeErr(ts.client.CreateTopic(ctx, &Ydb_Topic.CreateTopicRequest{Path: "shop/feed", Attributes: map[string]string{ChangefeedAttribute: "true"}}))
	wantStatus(t, Ydb.StatusIds_BAD_REQUEST)(ts.client.AlterTopic(ctx, &Ydb_Topic.AlterTopicRequest{Path: feed, SetSupportedCodecs: &Ydb_Topic.SupportedCodecs{}}))
	w, m := ts.openWriter(t, &writeInit{Path: feed, ProducerId: "p"})
	w.checkEnd(m, Ydb.StatusIds_SCHEME_ERROR, "is not a topic")

	ts.mustWriter(t, feed, ChangefeedProducer+"-1", 0).write(1, "c")
	ok(ts.client.AlterTopic(ctx, &Ydb_Topic.AlterTopicRequest{Path: feed, AddConsumers: []*Ydb_Topic.Consumer{{Name: "c"}}}))
	r := ts.mustReader(t, feed, "c")
	r.accept(0)
	r.credit(1 << 20)
	got := ""
	for _, m := range r.take(3) {
		got += string(m.GetData())
	}
	if got != "abc" {
		t.Errorf("read %q, want abc", got)
	}

	if err := control.DropChangefeed(feed); err != nil {
		t.Fatal(err)
	}
	schemeErr(tables.DescribeTable(ctx, &Ydb_Table.DescribeTableRequest{Path: "shop/orders"}))
	if used := ts.tree.used(); used.paths != 1 || used.shards != 0 {
		t.Errorf("the directory alone takes %+v", used)
	}
}

func TestDescribePartitionOfAChangefeed(t *testing.T) {
	for profile, want := range map[Profile]Ydb.StatusIds_StatusCode{
		"":            Ydb.StatusIds_SUCCESS,
		ProfileMain:   Ydb.StatusIds_SUCCESS,
		Profile244:    Ydb.StatusIds_SCHEME_ERROR,
		ProfileNewest: Ydb.StatusIds_SCHEME_ERROR,
	} {
		ts, control := startControlled(t, Options{FS: vfs.NewMem(), Profile: profile})
		if err := control.CreateChangefeed("table/feed", 1); err != nil {
			t.Fatal(err)
		}
		wantStatus(t, want)(ts.DescribePartition(t.Context(), &Ydb_Topic.DescribePartitionRequest{Path: "table/feed"}))
	}
}

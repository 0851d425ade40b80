package topic

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/internal/testing/testenv"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	m.Run()
}

// serve starts a topic server and returns its address.
func serve(t *testing.T, o topicd.Options) string {
	t.Helper()
	return "grpc://" + testserver.Start(t, o).Listen()
}

func connect(t *testing.T, o ydb.Options) *Connection {
	t.Helper()
	c, err := Connect(t.Context(), Options{Connection: o, Root: "queues"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func create(ctx context.Context, c *Connection, path string, partitions int64, consumers ...string) error {
	request := &Ydb_Topic.CreateTopicRequest{Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{
		MinActivePartitions: partitions, MaxActivePartitions: partitions + 1,
		AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP},
	}}
	for _, name := range consumers {
		request.Consumers = append(request.Consumers, &Ydb_Topic.Consumer{Name: name})
	}
	response, err := c.conn.Topics().CreateTopic(ctx, request)
	return ydb.Operation(response.GetOperation(), err, nil)
}

func TestSource(t *testing.T) {
	c := connect(t, ydb.Options{DSN: serve(t, topicd.Options{}) + "/local"})
	if err := create(t.Context(), c, "/local/queues/q", 2, "other", "sqsgate"); err != nil {
		t.Fatal(err)
	}
	got, err := c.Source("q").Partitions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(got) != 2 || got[0].To == "" || got[0].To != got[1].From || got[1].To != "" {
		t.Fatalf("key ranges: %+v", got)
	}
	for i := range got {
		got[i].From, got[i].To = "", ""
	}
	if diff := cmp.Diff([]series.Partition{{ID: 0, Active: true}, {ID: 1, Active: true}}, got); diff != "" {
		t.Error(diff)
	}
}

func TestSourceWithoutTheConsumer(t *testing.T) {
	c := connect(t, ydb.Options{DSN: serve(t, topicd.Options{}) + "/local"})
	if err := create(t.Context(), c, "/local/queues/q", 1, "other"); err != nil {
		t.Fatal(err)
	}
	got, err := c.Source("q").Partitions(t.Context())
	if err != nil || len(got) != 1 || got[0].Committed != series.Unknown {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := c.Source("none").Partitions(t.Context()); err == nil || !strings.Contains(err.Error(), "/local/queues/none") {
		t.Errorf("a topic that is not there: %v", err)
	}
}

// A cluster on this machine may name others when it is asked for its nodes.
func TestOtherMachinesOfTheCluster(t *testing.T) {
	dsn := serve(t, topicd.Options{Advertise: "192.0.2.1:2135"}) + "/local"
	_, err := Connect(t.Context(), Options{Connection: ydb.Options{DSN: dsn}})
	for _, remedy := range []string{"--allow-remote", "--ydb-balancer single"} {
		if err == nil || !strings.Contains(err.Error(), remedy) {
			t.Errorf("got %v, want an error that names %s", err, remedy)
		}
	}

	c := connect(t, ydb.Options{DSN: dsn, Balancer: ydb.BalancerSingle})
	if err := create(t.Context(), c, "/local/queues/q", 1); err != nil {
		t.Errorf("with the single balancer: %v", err)
	}
}

// What a writer writes under any codec, a reader reads as it was, and commits.
func TestClients(t *testing.T) {
	c := connect(t, ydb.Options{DSN: serve(t, topicd.Options{}) + "/local"})
	if err := create(t.Context(), c, "/local/queues/q", 1); err != nil {
		t.Fatal(err)
	}
	if err := c.AddConsumer(t.Context(), "q", "reader"); err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, codec := range load.Codecs() {
		w, err := c.Writer(t.Context(), "q", codec)
		if err != nil {
			t.Fatal(err)
		}
		body := strings.Repeat("written under "+codec+" ", 20)
		want = append(want, body+codec)
		if err := errors.Join(w.Write(t.Context(), []load.TopicMessage{{Body: []byte(body), Group: "g", Attributes: map[string]string{"codec": codec}}}), w.Close(t.Context())); err != nil {
			t.Fatal(err)
		}
	}
	r, err := c.Reader(t.Context(), "q", "reader")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for len(got) < len(want) {
		messages, err := r.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range messages {
			got = append(got, string(m.Body)+m.Attributes["codec"])
		}
		if committed, err := r.Commit(t.Context()); err != nil || !committed {
			t.Errorf("committed %v, %v", committed, err)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if err := r.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if err := c.AddConsumer(t.Context(), "none", "reader"); err == nil || !strings.Contains(err.Error(), "/local/queues/none") {
		t.Errorf("a topic that is not there: %v", err)
	}
}

func TestConnectSaysWhy(t *testing.T) {
	locked := serve(t, topicd.Options{User: "u", Password: "password-of-u"})
	for dsn, want := range map[string]string{
		locked + "/local":         "UNAUTHENTICATED",
		locked + "/other":         "",
		"grpc://192.0.2.1:1/x":    "--allow-remote",
		"http://127.0.0.1:1/x":    "grpc",
		"nonsense":                "grpc[s]://host:port/database",
		"grpc://127.0.0.1:1":      "database",
		"grpc://[::1%25x]:1/loca": "",
	} {
		_, err := Connect(t.Context(), Options{Connection: ydb.Options{DSN: dsn}})
		if err == nil || !strings.Contains(strings.ToUpper(err.Error()), strings.ToUpper(want)) || strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), ".go:") || strings.Contains(err.Error(), "traceID") {
			t.Errorf("%s: %v", dsn, err)
		}
	}
}

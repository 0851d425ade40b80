package topictest

import (
	"cmp"
	"errors"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"sqsgate/topicd"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestTopicd(t *testing.T) {
	// The suite mostly waits, so all profiles run at once, whatever the limit of parallel tests.
	var running sync.WaitGroup
	for _, profile := range append(topicd.Profiles(), "") {
		running.Go(func() {
			t.Run(cmp.Or(string(profile), "none"), func(t *testing.T) { runOnTopicd(t, profile) })
		})
	}
	running.Wait()
}

func runOnTopicd(t *testing.T, profile topicd.Profile) {
	t.Helper()
	const feed = "/local/table/feed"
	control := topicd.NewControl()
	// One profile has a write quota, as a cloud has. The others have none, like YDB's Docker image.
	quota := profile == topicd.ProfileCloud
	s, err := topicd.New(topicd.Options{FS: vfs.NewMem(), Control: control, Profile: profile, EnforceQuota: quota})
	if err != nil {
		t.Fatal(err)
	}
	// The suite makes more schema operations than a serverless database allows in a minute.
	control.SetQuotas(topicd.Quotas{})
	if err := control.CreateChangefeed(feed, 1); err != nil {
		t.Fatal(err)
	}
	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(lis) }()
	conn, err := grpc.NewClient(lis.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(conn.Close(), s.Close(), <-served); err != nil {
			t.Error(err)
		}
	})
	Run(t, Target{Conn: conn, Database: "/local", Changefeed: feed, Restarter: control})
}

func TestCluster(t *testing.T) {
	address := os.Getenv("SQSGATE_TEST_YDB")
	if address == "" {
		t.Skip("SQSGATE_TEST_YDB names no cluster")
	}
	db, err := ydb.Open(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(t.Context()); err != nil {
			t.Log(err)
		}
	})
	Run(t, Target{
		Conn: ydb.GRPCConn(db), Database: db.Name(), Patience: 10 * time.Second,
		Prefix: os.Getenv("SQSGATE_TEST_PREFIX"), Changefeed: os.Getenv("SQSGATE_TEST_CHANGEFEED"),
	})
}

package topictest

import (
	"context"
	"fmt"
	"net"
	"os"
	"path"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"sqsgate/internal/testing/testcluster"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The suite runs in virtual time on the oldest profile and the default one. A bubble cannot have subtests, so each
// test gets its own bubble and server.
func TestTopicdInVirtualTime(t *testing.T) {
	for _, profile := range []topicd.Profile{topicd.Profile244, testserver.Profile} {
		for g, group := range groups(Target{}) {
			for i, b := range group.tests {
				t.Run(path.Join(string(profile), group.name, b.name), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						target := startInMemory(t, topicd.Options{Profile: profile})
						groups(target)[g].tests[i].check(t, target, waitLimit)
					})
				})
			}
		}
	}
}

// The suite runs on every profile as it does on a cluster: over TCP, in real time and on one server.
func TestTopicd(t *testing.T) {
	testsize.Slow(t)
	// The suite mostly waits, so all profiles run at once, whatever the limit of parallel tests.
	var running sync.WaitGroup
	for _, profile := range append(topicd.Profiles(), testserver.NoProfile) {
		running.Go(func() {
			t.Run(string(profile), func(t *testing.T) { Run(t, startTopicd(t, topicd.Options{Profile: profile})) })
		})
	}
	running.Wait()
}

// TestWriteQuotaIsTriedOnlyIfEnforced checks that a server without a quota cannot confirm how it treats one.
func TestWriteQuotaIsTriedOnlyIfEnforced(t *testing.T) {
	for _, enforced := range []bool{true, false} {
		target := startTopicd(t, topicd.Options{Profile: topicd.ProfileCloud, EnforceQuota: enforced})
		tried := false
		t.Run(fmt.Sprint("enforced=", enforced), func(t *testing.T) {
			behaviour{run: exceedWriteQuota}.check(t, target, waitLimit)
			tried = !t.Skipped()
		})
		if tried != enforced {
			t.Errorf("the quota is enforced: %t; it was tried: %t", enforced, tried)
		}
	}
}

func startTopicd(t *testing.T, opts topicd.Options) Target {
	t.Helper()
	s := testserver.Start(t, opts)
	return targetOf(t, s, s.Listen())
}

// startInMemory is like startTopicd, but its connection is in memory, so that it can run in a synctest bubble.
func startInMemory(t *testing.T, opts topicd.Options) Target {
	t.Helper()
	s := testserver.Start(t, opts)
	lis := bufconn.Listen(64 << 10)
	s.ListenOn(lis)
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }
	return targetOf(t, s, "passthrough:///memory", grpc.WithContextDialer(dial))
}

// targetOf prepares a server for the suite, and connects to it.
func targetOf(t *testing.T, s *testserver.Server, address string, dialing ...grpc.DialOption) Target {
	t.Helper()
	const feed = "/local/table/feed"
	control := s.Control
	// The suite makes more schema operations than a serverless database allows in a minute.
	control.SetQuotas(topicd.Quotas{})
	if err := control.CreateChangefeed(feed, 1); err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient(address, append(dialing, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	})
	return Target{Conn: conn, Database: "/local", Changefeed: feed, Restarter: control, controller: control}
}

func TestCluster(t *testing.T) {
	address := os.Getenv("SQSGATE_TEST_YDB")
	if address == "" {
		t.Skip("SQSGATE_TEST_YDB names no cluster")
	}
	conn, err := testcluster.Dial(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := conn.Close(context.Background()); err != nil {
			t.Log(err)
		}
	})
	db := conn.Driver()
	Run(t, Target{
		Conn: ydb.GRPCConn(db), Database: db.Name(), Patience: 10 * time.Second, LargeRequests: 3,
		Prefix: os.Getenv("SQSGATE_TEST_PREFIX"), Changefeed: os.Getenv("SQSGATE_TEST_CHANGEFEED"),
	})
}

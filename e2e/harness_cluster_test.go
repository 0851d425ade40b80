//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"math/rand/v2"
	"os"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/internal/testing/testcluster"
)

// cluster returns the address of a YDB cluster to use instead of topicd, or "". Tests that stop or inspect
// the topic server cannot run on a cluster; see cluster.sh.
func cluster() string { return os.Getenv("SQSGATE_E2E_YDB") }

// clusterDriver connects to the cluster with the credentials of the gateways.
func clusterDriver(t testing.TB) *ydb.Driver {
	t.Helper()
	conn, err := testcluster.Dial(t.Context(), cluster())
	if err != nil {
		t.Fatalf("connecting to %s: %v", cluster(), err)
	}
	t.Cleanup(func() {
		if err := conn.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return conn.Driver()
}

// roots returns the flags that put everything a deployment creates on a cluster under one directory.
func (d *Deployment) roots() []string {
	if cluster() == "" {
		return nil
	}
	if d.root == "" {
		d.root = cmp.Or(os.Getenv("SQSGATE_E2E_ROOT"), "sqsgate-test-") + strconv.FormatUint(rand.Uint64(), 36)
	}
	return []string{"--queue-root", path.Join(d.root, "queues"), "--state-root", path.Join(d.root, "state")}
}

// TestSweep removes every entry of the database whose name has the prefix that cluster.sh passes.
func TestSweep(t *testing.T) {
	prefix := os.Getenv("SQSGATE_E2E_SWEEP")
	if prefix == "" || cluster() == "" {
		t.Skip("SQSGATE_E2E_SWEEP names nothing to remove")
	}
	db := clusterDriver(t)
	list, err := db.Scheme().ListDirectory(t.Context(), db.Name())
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range list.Children {
		if !strings.HasPrefix(e.Name, prefix) {
			continue
		}
		t.Log(e.Name)
		if err := removePath(t.Context(), db, e.Name); err != nil {
			t.Errorf("%s stays on the cluster: %v", e.Name, err)
		}
	}
}

// sweep removes what a deployment created on a cluster.
func (d *Deployment) sweep() {
	if d.root == "" {
		return
	}
	// A test may leave a hundred topics, and each drop is a schema transaction.
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	conn, err := testcluster.Dial(ctx, cluster())
	if err != nil {
		d.t.Errorf("%s stays on the cluster: %v", d.root, err)
		return
	}
	if err := removePath(ctx, conn.Driver(), d.root); err != nil {
		d.t.Errorf("%s stays on the cluster: %v", d.root, err)
	}
	if err := conn.Close(ctx); err != nil {
		d.t.Log(err)
	}
}

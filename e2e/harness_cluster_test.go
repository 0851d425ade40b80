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
)

// cluster is the address of a cluster that stands in for topicd, "" for none. Tests that
// stop or look into the topic server do not fit then; see cluster.sh.
func cluster() string { return os.Getenv("SQSGATE_E2E_YDB") }

// roots are the flags that keep what a deployment makes on a cluster together.
func (d *Deployment) roots() []string {
	if cluster() == "" {
		return nil
	}
	if d.root == "" {
		d.root = cmp.Or(os.Getenv("SQSGATE_E2E_ROOT"), "sqsgate-test-") + strconv.FormatUint(rand.Uint64(), 36)
	}
	return []string{"--queue-root", path.Join(d.root, "queues"), "--state-root", path.Join(d.root, "state")}
}

// TestSweep removes whatever of the database has a name that begins as cluster.sh says.
func TestSweep(t *testing.T) {
	prefix := os.Getenv("SQSGATE_E2E_SWEEP")
	if prefix == "" || cluster() == "" {
		t.Skip("SQSGATE_E2E_SWEEP names nothing to remove")
	}
	db := (&Deployment{}).YDB(t)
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

// sweep removes what a deployment has made on a cluster.
func (d *Deployment) sweep() {
	if d.root == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	db, err := ydb.Open(ctx, cluster())
	if err != nil {
		d.t.Errorf("%s stays on the cluster: %v", d.root, err)
		return
	}
	if err := removePath(ctx, db, d.root); err != nil {
		d.t.Errorf("%s stays on the cluster: %v", d.root, err)
	}
	if err := db.Close(ctx); err != nil {
		d.t.Log(err)
	}
}

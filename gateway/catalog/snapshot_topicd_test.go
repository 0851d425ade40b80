package catalog_test

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

// An idle catalog appends only snapshots, so the growth of its log counts them.
func TestSnapshotIsRewrittenBeforeRetentionRemovesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const kept = 16 * time.Hour
		s := newServer(t)
		c := s.admitted("@a", func(o *catalog.Options) { o.RefreshInterval = 1000 * time.Hour })
		s.create(c.Catalog, "q")
		testcheck.Elapse(time.Second) // for the record of the format level
		wantSnapshots := func(when string, within time.Duration, want int64) {
			t.Helper()
			before := s.logEnd()
			testcheck.Elapse(within)
			if got := s.logEnd() - before; got != want {
				t.Fatalf("%s, the catalog wrote %d snapshots in %v, want %d", when, got, within, want)
			}
		}

		// The catalog checks once an hour, so it begins to count the age of a snapshot an hour after writing it.
		wantSnapshots("with unlimited retention", 90*time.Minute, 0)
		c.AssumeLogRetention(kept)
		wantSnapshots("without a snapshot of a known age", time.Hour, 1)
		for range 2 {
			wantSnapshots("with a recent snapshot", ydb.RewriteAfter(kept), 0)
			wantSnapshots("with an old snapshot", time.Hour, 1)
		}
	})
}

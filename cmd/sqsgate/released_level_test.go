package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/config"
	"sqsgate/internal/format"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
	"sqsgate/topicd/store"
)

// serve marks a directory of the last release with a lower level, and records its level in the catalog as well.
func TestServeMarksItsLevel(t *testing.T) {
	testsize.Slow(t)
	var commit string
	for _, release := range releases {
		if release.level < format.Latest {
			commit = release.commit
		}
	}

	dir, want := unpackRelease(t, commit)
	older := store.Options{Dir: dir, MaxLevel: uint32(format.Latest) - 1}
	if _, err := store.Verify(t.Context(), older); err != nil {
		t.Fatalf("before the start: %v", err)
	}
	synctest.Test(t, func(t *testing.T) {
		testcheck.Sleep(time.Until(want.Written))
		g := startEmbedded(t, dir)
		g.checkReplays(want.Replays) // the record waits for the replay that the directory has in progress
		testcheck.Sleep(10 * time.Second)
		if got := g.process.catalog.RecordedLevel(); got != format.Latest {
			t.Errorf("the catalog has level %d", got)
		}
		g.checkLockout()
	})
	if _, err := store.Verify(t.Context(), older); !errors.Is(err, store.ErrVersion) {
		t.Errorf("after the start: %v", err)
	}
}

// checkLockout checks that the last recorded settings name a placeholder consumer. Releases 0.3 and 0.4 ignore the format
// level, and exit only because that consumer differs from theirs.
func (g *embeddedGateway) checkLockout() {
	g.t.Helper()
	var last struct{ Deployment struct{ Consumer string } }
	cfg := g.process.cfg
	log := ydb.SourceOf(g.process.conn.Topics(), path.Join(cfg.Database, cfg.StateRoot, "catalog"), 0)
	testcheck.Must(g.t, log.Tail(g.t.Context(), 0, time.UnixMilli(0), func(m *ydb.Message) {
		testcheck.Must(g.t, json.Unmarshal(m.Data, &last)) // a record without settings changes nothing
	}))

	if got := last.Deployment.Consumer; got != "THE-DEPLOYMENT-IS-UPGRADED-AND-NEEDS-A-NEWER-SQSGATE" {
		g.t.Errorf("the recorded consumer is %q, want the placeholder", got)
	}
}

func TestDirectoryOfALaterReleaseIsRejected(t *testing.T) {
	dir := t.TempDir()
	later := testserver.Start(t, topicd.Options{DataDir: dir})
	if err := errors.Join(later.RaiseLevel(context.Background(), uint32(format.Latest)+1), later.Close()); err != nil {
		t.Fatal(err)
	}
	var cfg config.Config
	cfg.DataDir = dir
	cfg.Database = "/local"
	srv, err := openTopicd(cfg, "sqsgate", true, 0, nil, slog.New(slog.DiscardHandler), nil)
	if err == nil {
		_ = srv.Close() // the test fails anyway
	}
	if !errors.Is(err, store.ErrVersion) {
		t.Errorf("opening the directory: %v", err)
	}
	verify := &verifyCommand{Dir: dir}
	if err := verify.Run(t.Context(), &process{stdout: io.Discard, stderr: io.Discard}); !errors.Is(err, store.ErrVersion) {
		t.Errorf("verifying the directory: %v", err)
	}
}

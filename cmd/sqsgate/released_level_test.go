package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/config"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
	"sqsgate/internal/testsize"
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
	})
	if _, err := store.Verify(t.Context(), older); !errors.Is(err, store.ErrVersion) {
		t.Errorf("after the start: %v", err)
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

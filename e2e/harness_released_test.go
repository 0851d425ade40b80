//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
)

// release is a released version of sqsgate.
type release struct {
	commit string
	level  format.Level // the highest that it supports
}

// This version must replace the gateways of these releases one at a time.
var (
	latestRelease    = release{"fcfbfd46", format.Bounds}
	release017       = release{"18ef2049", format.Bounds} // the tenth with protocol 8
	release016       = release{"ba8237ec", format.Bounds} // the ninth with protocol 8
	release015       = release{"68e0af75", format.Bounds} // the eighth with protocol 8
	release014       = release{"99b5e7fd", format.Bounds} // the seventh with protocol 8
	release013       = release{"8dba1fa1", format.Bounds} // the sixth with protocol 8
	release012       = release{"cac85294", format.Bounds} // the fifth with protocol 8
	release011       = release{"b7d56747", format.Bounds} // the fourth with protocol 8
	release010       = release{"8f7ee287", format.Bounds} // the third with protocol 8
	release09        = release{"04349f1a", format.Bounds} // the second with protocol 8
	protocol8Release = release{"f6a11395", format.Bounds}
	protocol7Release = release{"cc37f734", format.DefaultGroups}
	protocol6Release = release{"ae50e20a", format.Generations}
	protocol5Release = release{"f51f5a36", format.Ranges}
	protocol4Release = release{"28a8a19", format.Cursors}
	protocol3Release = release{"42b783e", format.Settings} // has neither shards nor cursors
)

// isTested reports whether this run builds and starts the release. Each takes about a minute, so a run with one
// gateway tests only the oldest and the latest.
func (r release) isTested() bool {
	return r == latestRelease || r == protocol3Release || gateways() > 1
}

// releasedBinary returns the sqsgate of a released commit. Unless bin/sqsgate-COMMIT exists, it is built from the git history once, and kept
// in the user's cache for all checkouts. Call it before t.Parallel, so that the build slows no other test.
func releasedBinary(t *testing.T, commit string) string {
	t.Helper()
	root := succeed(filepath.Abs(".."))(t)
	supplied := filepath.Join(root, "bin", "sqsgate-"+commit)
	kept := supplied
	if cache, err := os.UserCacheDir(); err == nil && os.MkdirAll(filepath.Join(cache, "sqsgate"), 0o755) == nil {
		kept = filepath.Join(cache, "sqsgate", fmt.Sprint("sqsgate-", commit, "-", runtime.GOOS, "-", runtime.GOARCH))
	}
	for _, path := range []string{supplied, kept} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}

	if out, err := exec.Command("git", "-C", root, "cat-file", "-e", commit+"^{commit}").CombinedOutput(); err != nil {
		t.Skipf("the git history lacks the release %s; run git fetch --unshallow, or copy its binary to %s (%v: %s)", commit, supplied, err, out)
	}

	source := t.TempDir()
	archive := filepath.Join(source, "source.tar")
	built := fmt.Sprint(kept, ".", os.Getpid()) // Another checkout must not start a partly written file.
	// With the flags of the tests, the build cache has all dependencies.
	build := []string{"go", "build", "-buildvcs=false", "-pgo=off", "-o", built, "./cmd/sqsgate"}
	export := []string{"git", "-C", root, "-c", "core.autocrlf=false", "archive", "-o", archive, commit}
	for _, args := range [][]string{export, {"tar", "-xf", archive}, build} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = source
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("building the release %s: %v: %v\n%s", commit, args, err, out)
		}
	}

	testcheck.Must(t, os.Rename(built, kept))
	return kept
}

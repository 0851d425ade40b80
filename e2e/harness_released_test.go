//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// latestRelease is the commit of the release whose gateways this version must replace one at a time.
const latestRelease = "024295b9"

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

//go:build e2e

package e2e

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// releasedCommit is the release whose gateways this version must replace one at a time.
const releasedCommit = "42b783e"

// releasedBinary returns the sqsgate of releasedCommit. Unless SQSGATE_RELEASED_BIN names it, it is built
// from the git history once, and kept in bin. Call it before t.Parallel, so that the build slows no other test.
func releasedBinary(t *testing.T) string {
	t.Helper()
	if given := os.Getenv("SQSGATE_RELEASED_BIN"); given != "" {
		return given
	}
	root := succeed(filepath.Abs(".."))(t)
	kept := filepath.Join(root, "bin", "sqsgate-"+releasedCommit)
	if _, err := os.Stat(kept); err == nil {
		return kept
	}
	if out, err := exec.Command("git", "-C", root, "cat-file", "-e", releasedCommit+"^{commit}").CombinedOutput(); err != nil {
		t.Skipf("the git history lacks the release %s; run git fetch --unshallow, or set SQSGATE_RELEASED_BIN (%v: %s)", releasedCommit, err, out)
	}
	source := t.TempDir()
	archive := filepath.Join(source, "source.tar")
	// With the flags of the binary under test, the build cache has all dependencies.
	build, env := []string{"go", "build", "-buildvcs=false", "-o", kept}, os.Environ()
	for _, s := range succeed(buildinfo.ReadFile(binary))(t).Settings {
		switch s.Key {
		case "-trimpath":
			build = append(build, s.Key)
		case "-pgo":
			build = append(build, "-pgo="+filepath.Join(root, "cmd", "sqsgate", filepath.Base(s.Value)))
		case "CGO_ENABLED":
			env = append(env, s.Key+"="+s.Value)
		}
	}
	for _, args := range [][]string{{"git", "-C", root, "archive", "-o", archive, releasedCommit}, {"tar", "-xf", archive}, append(build, "./cmd/sqsgate")} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env = source, env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("building the release: %v: %v\n%s", args, err, out)
		}
	}
	return kept
}

//go:build e2e

package e2e

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// This version must replace the gateways of these releases one at a time.
const (
	latestRelease    = "f51f5a36"
	protocol4Release = "28a8a19"
	protocol3Release = "42b783e" // has peer protocol 3, and neither shards nor cursors
)

// testsProtocol4 reports whether the tests build and run protocol4Release. That takes about a minute, so only the
// longer run with several gateways does it.
func testsProtocol4() bool { return gateways() > 1 }

// releasedBinary returns the sqsgate of a released commit. It is built from the git history once, and kept
// as bin/sqsgate-COMMIT. Call it before t.Parallel, so that the build slows no other test.
func releasedBinary(t *testing.T, commit string) string {
	t.Helper()
	root := succeed(filepath.Abs(".."))(t)
	kept := filepath.Join(root, "bin", "sqsgate-"+commit)
	if _, err := os.Stat(kept); err == nil {
		return kept
	}
	if out, err := exec.Command("git", "-C", root, "cat-file", "-e", commit+"^{commit}").CombinedOutput(); err != nil {
		t.Skipf("the git history lacks the release %s; run git fetch --unshallow, or copy its binary to %s (%v: %s)", commit, kept, err, out)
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
	for _, args := range [][]string{{"git", "-C", root, "archive", "-o", archive, commit}, {"tar", "-xf", archive}, append(build, "./cmd/sqsgate")} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env = source, env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("building the release %s: %v: %v\n%s", commit, args, err, out)
		}
	}
	return kept
}

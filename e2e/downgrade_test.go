//go:build e2e

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestDowngradeIsRejected starts earlier releases on a data directory that this version has served. They must
// exit without changing a file.
func TestDowngradeIsRejected(t *testing.T) {
	if cluster() != "" {
		t.Skip("the test needs the embedded server")
	}
	reasons := map[string]string{
		releasedBinary(t, protocol3Release): "unknown format version",
		releasedBinary(t, latestRelease):    "format level",
	}
	if testsProtocol4() {
		reasons[releasedBinary(t, protocol4Release)] = "unknown format version"
	}
	t.Parallel()
	d := newDeployment(t, embedded)
	d.Actions(t, jsonProtocol).Create(t, "kept").Send("kept")
	d.Kill() // the mark is only in the write-ahead log

	before := filesOf(t, d.dataDir)
	for released, reason := range reasons {
		ctx, cancel := context.WithTimeout(t.Context(), readyTimeout)
		cmd := exec.CommandContext(ctx, released, d.command()...)
		out, err := cmd.CombinedOutput()
		cancel()
		if cmd.ProcessState.ExitCode() != exitUsage || !strings.Contains(string(out), reason) {
			t.Errorf("%s: %v\n%s", released, err, out)
		}
	}
	after := filesOf(t, d.dataDir)
	wantEqual(t, "number of files", len(after), len(before))
	for name, content := range before {
		if after[name] != content {
			t.Errorf("%s has changed", name)
		}
	}

	d.Start()
	wantEqual(t, "body", *d.Actions(t, jsonProtocol).Create(t, "kept").ReceiveOne().Body, "kept")
}

// filesOf returns the contents of the files in a directory, by name.
func filesOf(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	for _, entry := range succeed(os.ReadDir(dir))(t) {
		files[entry.Name()] = string(succeed(os.ReadFile(filepath.Join(dir, entry.Name())))(t))
	}
	return files
}

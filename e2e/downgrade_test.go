//go:build e2e

package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/format"
)

// TestDowngradeIsRejected starts releases of lower format levels on a data directory that this version has served.
// They must exit without changing a file.
func TestDowngradeIsRejected(t *testing.T) {
	if cluster() != "" {
		t.Skip("the test needs the embedded server")
	}

	reasons := map[string]string{}
	for r, reason := range map[release]string{
		protocol3Release: "unknown format version",
		protocol4Release: "unknown format version",
		protocol5Release: "format level",
		protocol6Release: "format level",
		protocol7Release: "format level",
		protocol8Release: "format level",
		release09:        "format level",
		release010:       "format level",
		release011:       "format level",
		release012:       "format level",
		release013:       "format level",
		release014:       "format level",
		release015:       "format level",
		release016:       "format level",
		release017:       "format level",
		latestRelease:    "format level",
	} {
		if r.isTested() && r.level < format.Latest {
			reasons[releasedBinary(t, r.commit)] = reason
		}
	}

	t.Parallel()
	d := newDeployment(t, embedded)
	d.Actions(t, jsonProtocol).Create(t, "kept").Send("kept")
	d.Kill() // the mark is only in the write-ahead log

	before := filesOf(t, d.dataDir)
	for released, reason := range reasons {
		ctx, cancel := context.WithTimeout(t.Context(), readyTimeout)
		cmd := tiedCommand(ctx, released, d.command()...)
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

//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

func TestFilesAboveTheirStatedSizeAreRejected(t *testing.T) {
	t.Parallel()
	for row, command := range map[string][]string{
		"Size of settings:":  {binary, "check", "--offline", "--config"},
		"Size of an import:": {buildTool(t, "sqsimport")},
		"Size of a report:":  {buildTool(t, "sqsload"), "report"},
	} {
		limit := statedValues(t, row)[0]
		file := filepath.Join(t.TempDir(), "sparse")
		testcheck.Must(t, os.WriteFile(file, nil, 0o600))
		testcheck.Must(t, os.Truncate(file, int64(limit)+1))

		out, err := exec.CommandContext(t.Context(), command[0], append(command[1:], file)...).CombinedOutput()

		if err == nil || !regexp.MustCompile(fmt.Sprint("than ", limit>>20, " ?MiB")).Match(out) {
			t.Errorf("%s %v: %s", row, err, out)
		}
	}
}

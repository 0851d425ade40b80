//go:build e2e

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// The test edits the list of queues without workers in a copy of the rules, as an operator does.
func TestDeployExemptQueues(t *testing.T) {
	rules, err := os.ReadFile("../../deploy/monitoring/alerts.yaml")
	testcheck.Must(t, err)
	test, err := os.ReadFile("testdata/exempt_queues_test.yaml")
	testcheck.Must(t, err)

	dir := t.TempDir()
	edited := strings.Replace(string(rules), `queue=~""`, `queue=~"events|clicks.fifo"`, 1)
	writeFile(t, filepath.Join(dir, "alerts.yaml"), edited)
	writeFile(t, filepath.Join(dir, "test.yaml"), string(test))

	if out, err := runTool(t, "promtool", "test", "rules", filepath.Join(dir, "test.yaml")); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

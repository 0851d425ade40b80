//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestVerdicts checks that every test in the report of cluster.sh exists.
func TestVerdicts(t *testing.T) {
	t.Parallel()
	verdicts, err := os.ReadFile("verdicts.txt")
	if err != nil {
		t.Fatal(err)
	}
	stages := stageNames(t)
	suite := strings.ReplaceAll(sources(t, "../internal/testing/topictest/tests_*.go"), " ", "_") // as in subtest names
	for line := range strings.Lines(string(verdicts)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Split(strings.TrimSpace(line), " | ")
		if len(fields) != 3 {
			t.Errorf("%q has %d fields", line, len(fields))
			continue
		}
		if strings.HasPrefix(fields[2], "not tried: ") {
			continue
		}
		for name := range strings.SplitSeq(fields[2], "; ") {
			behaviour, ofSuite := strings.CutPrefix(name, "TestCluster/")
			_, behaviour, _ = strings.Cut(behaviour, "/")
			switch {
			case ofSuite && !strings.Contains(suite, "{\""+behaviour):
				t.Errorf("%s: no behaviour begins with %q", fields[0], behaviour)
			case !ofSuite && !slices.Contains(stages, name):
				t.Errorf("%s: there is no stage %q", fields[0], name)
			}
		}
	}
	tests := sources(t, "*_test.go")
	for _, name := range stages {
		if strings.HasPrefix(name, "Test") && !strings.Contains(tests, "func "+name+"(") {
			t.Errorf("cluster.sh runs %s, which does not exist", name)
		}
	}
}

// stageNames returns the stages of cluster.sh, from a run with imitated programs.
func stageNames(t *testing.T) []string {
	t.Helper()
	report, _ := runClusterScript(t, "")
	_, table, _ := strings.Cut(report, "== Stages")
	var names []string
	for _, match := range regexp.MustCompile(`(?m)^(?:passed|not tried) +(\S+)`).FindAllStringSubmatch(table, -1) {
		names = append(names, match[1])
	}
	return names
}

func sources(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, f := range files {
		data, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(data)
	}
	return all.String()
}

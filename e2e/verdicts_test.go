//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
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
	script, err := os.ReadFile("cluster.sh")
	if err != nil {
		t.Fatal(err)
	}
	suite := strings.ReplaceAll(sources(t, "../topicd/topictest/tests_*.go"), " ", "_") // as in subtest names
	for line := range strings.Lines(string(verdicts)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Split(strings.TrimSpace(line), " | ")
		if len(fields) != 3 {
			t.Errorf("%q has %d fields", line, len(fields))
			continue
		}
		for name := range strings.SplitSeq(fields[2], "; ") {
			behaviour, ofSuite := strings.CutPrefix(name, "TestCluster/")
			switch {
			case ofSuite:
				_, behaviour, _ = strings.Cut(behaviour, "/")
				if !strings.Contains(suite, "{\""+behaviour) {
					t.Errorf("%s: no behaviour begins with %q", fields[0], behaviour)
				}
			case strings.HasPrefix(name, "Test"):
				if !regexp.MustCompile(`[(|]` + name[len("Test"):] + `[|)]`).Match(script) {
					t.Errorf("%s: %s is not run on clusters", fields[0], name)
				}
			default:
				if !strings.Contains(string(script), "\npart "+name+" ") && !strings.Contains(string(script), "--- PASS: "+name) {
					t.Errorf("%s: there is no part %q", fields[0], name)
				}
			}
		}
	}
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

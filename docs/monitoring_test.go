package docs

import (
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestEveryMetricIsListed checks that the servers from which metrics.md is generated register each metric of
// the source, and that the pages on monitoring name no other metric.
func TestEveryMetricIsListed(t *testing.T) {
	page := read(t, "metrics.md")
	metrics := serverMetrics(t)
	name := regexp.MustCompile(`sqsgate_[a-z0-9_]+`)
	var listed []string
	for line := range strings.Lines(page) {
		if row, ok := strings.CutPrefix(line, "| "); ok {
			firstCell, _, _ := strings.Cut(row, "|")
			listed = append(listed, name.FindAllString(firstCell, -1)...)
		}
	}
	slices.Sort(listed)
	if diff := cmp.Diff(slices.Sorted(maps.Keys(metrics)), listed); diff != "" {
		t.Errorf("the source (-) and metrics.md (+) differ:\n%s", diff)
	}
	for _, mentioned := range name.FindAllString(page+read(t, "monitoring.md"), -1) {
		if !metrics[mentioned] {
			t.Errorf("the manual names %s, which is not a metric of the server", mentioned)
		}
	}
}

// serverMetrics returns the metric names in the server's source. A scrape would miss the
// metrics that appear only after an event or with certain settings.
func serverMetrics(t *testing.T) map[string]bool {
	t.Helper()
	literal := regexp.MustCompile(`"(sqsgate_[a-z0-9_]*[a-z0-9])"`)
	// A connection table with a Registerer derives two names from its port.
	table := regexp.MustCompile(`connlimit\.Options\{Port: "([a-z]+)".*Registerer:`)
	notServer := []string{".git", "bin", "cmd/sqsload", "examples", "e2e", "internal/testing", "topicclient", "worker"}

	metrics := map[string]bool{}
	module := os.DirFS("..")
	err := fs.WalkDir(module, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(notServer, path):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(module, path)
		for _, match := range literal.FindAllStringSubmatch(string(source), -1) {
			metrics[match[1]] = true
		}
		for _, match := range table.FindAllStringSubmatch(string(source), -1) {
			metrics["sqsgate_"+match[1]+"_connections"] = true
			metrics["sqsgate_"+match[1]+"_refused_connections_total"] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return metrics
}

package docs

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The Go code of each page is that of an example, which an end-to-end test runs.
func TestSnippetsAreInTheirExamples(t *testing.T) {
	for page, program := range map[string]string{"pipeline.md": "shop", "billing.md": "billing"} {
		files, err := filepath.Glob("../examples/" + program + "/*.go")
		blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(read(t, page), -1)
		if err != nil || len(blocks) == 0 {
			t.Fatalf("%s has %d snippets: %v", page, len(blocks), err)
		}

		var example string
		for _, file := range files {
			example += strings.ReplaceAll(read(t, file), "\t", "")
		}
		for _, block := range blocks {
			for part := range strings.SplitSeq(block[1], "// ...\n") {
				if !strings.Contains(example, strings.ReplaceAll(part, "\t", "")) {
					t.Errorf("%s shows code that the example lacks:\n%s", page, part)
				}
			}
		}
	}
}

func TestTracingSnippetsAreInTheExample(t *testing.T) {
	example := strings.ReplaceAll(read(t, "../worker/example_tracing_test.go"), "\t", "")
	_, section, _ := strings.Cut(read(t, "go-worker.md"), "\n### Tracing")
	section, _, _ = strings.Cut(section, "\n### ")

	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 2 {
		t.Fatalf("the section has %d snippets, want one for each package", len(blocks))
	}
	for _, block := range blocks {
		if !strings.Contains(example, strings.ReplaceAll(block[1], "\t", "")) {
			t.Errorf("go-worker.md shows code that the example lacks:\n%s", block[1])
		}
	}
}

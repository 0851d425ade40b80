package docs

import (
	"regexp"
	"strings"
	"testing"
)

// The Go code of the page is that of examples/shop, which an end-to-end test runs.
func TestPipelineSnippetsAreInTheExample(t *testing.T) {
	example := strings.ReplaceAll(read(t, "../examples/shop/main.go")+read(t, "../examples/shop/write.go")+read(t, "../examples/shop/read.go"), "\t", "")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(read(t, "pipeline.md"), -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no snippets")
	}

	for _, block := range blocks {
		for part := range strings.SplitSeq(block[1], "// ...\n") {
			if !strings.Contains(example, strings.ReplaceAll(part, "\t", "")) {
				t.Errorf("pipeline.md shows code that the example lacks:\n%s", part)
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

package docs

import (
	"regexp"
	"strings"
	"testing"
)

// The writers that the manual shows are those of examples/writer, which an end-to-end test runs.
func TestWriterSnippetsAreTheExample(t *testing.T) {
	var source []string
	for _, file := range []string{"start.go", "message.go"} {
		source = append(source, functionsOf(read(t, "../examples/writer/"+file))...)
	}

	_, section, _ := strings.Cut(read(t, "topic-api.md"), "\n## Write with the Topic API")
	section, _, _ = strings.Cut(section, "\n## ")
	var shown string
	for _, block := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(section, -1) {
		shown += block[1]
	}

	for _, function := range source {
		if !strings.Contains(shown, function) {
			t.Errorf("topic-api.md lacks this function of the example:\n%s", function)
		}
		shown = strings.Replace(shown, function, "", 1)
	}
	if untested := strings.TrimSpace(shown); untested != "" {
		t.Errorf("topic-api.md shows code that the example lacks:\n%s", untested)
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

// functionsOf returns the functions of a formatted file, without their doc comments.
func functionsOf(source string) []string {
	return regexp.MustCompile(`(?ms)^func .*?^}`).FindAllString(source, -1)
}

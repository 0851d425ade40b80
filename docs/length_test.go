package docs

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// The limits count words as `wc -w` does.
const (
	pathPages      = 10
	maxPathWords   = 15_000
	maxManualWords = 80_000
)

// The index opens with a numbered path, which a newcomer reads in full.
func TestPathIsShort(t *testing.T) {
	opening, _, _ := strings.Cut(read(t, "README.md"), "\n## ")
	steps := regexp.MustCompile(`(?m)^(\d+)\. \[[^]]+\]\(([^)#]+)\)`).FindAllStringSubmatch(opening, -1)
	if len(steps) != pathPages {
		t.Fatalf("the index opens with %d numbered pages, want %d", len(steps), pathPages)
	}

	var pages []string
	for i, step := range steps {
		if step[1] != strconv.Itoa(i+1) {
			t.Errorf("%s has the number %s, want %d", step[2], step[1], i+1)
		}
		pages = append(pages, step[2])
	}
	if got := countWords(t, pages); got > maxPathWords {
		t.Errorf("the path has %d words, want at most %d; move details to a reference page", got, maxPathWords)
	}
}

func TestManualIsShort(t *testing.T) {
	pages, err := filepath.Glob("*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found %d pages: %v", len(pages), err)
	}

	if got := countWords(t, pages); got > maxManualWords {
		t.Errorf("the manual has %d words, want at most %d; remove repetition, or describe mechanisms beside their code", got, maxManualWords)
	}
}

func countWords(t *testing.T, pages []string) (count int) {
	t.Helper()
	for _, page := range pages {
		count += len(strings.Fields(read(t, page)))
	}
	return count
}

package docs

import (
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The limits count words as `wc -w` does.
const (
	pathPages      = 10
	maxPathWords   = 15_000
	maxManualWords = 87_000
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
	if got := countWords(t, usersPages(t)); got > maxManualWords {
		t.Errorf("the manual has %d words, want at most %d; remove repetition, or describe mechanisms beside their code", got, maxManualWords)
	}
}

// usersPages returns the README, the earlier upgrade steps, the pages of this directory, and all pages below cmd
// and examples.
func usersPages(t *testing.T) (pages []string) {
	t.Helper()
	for _, page := range sourceFiles(t, ".md") {
		name := filepath.ToSlash(page)
		if usersPage.MatchString(strings.TrimPrefix(name, root+"/")) {
			pages = append(pages, page)
		}
	}
	return pages
}

var usersPage = regexp.MustCompile(`^(README|UPGRADING-EARLIER|docs/[^/]+|cmd/.+|examples/.+)\.md$`)

func TestUsersPagesAreFound(t *testing.T) {
	pages := usersPages(t)
	for name, want := range map[string]bool{
		"README.md":             true,
		"UPGRADING-EARLIER.md":  true,
		"docs/limits.md":        true,
		"cmd/sqsload/README.md": true,
		"examples/README.md":    true,
		"CONTRIBUTING.md":       false,
		"docs/adr/README.md":    false,
		"e2e/sdk/README.md":     false,
	} {
		if got := slices.Contains(pages, filepath.Join(root, name)); got != want {
			t.Errorf("%s counts as a page for users: %t, want %t", name, got, want)
		}
	}
}

func countWords(t *testing.T, pages []string) (count int) {
	t.Helper()
	for _, page := range pages {
		count += len(strings.Fields(read(t, page)))
	}
	return count
}

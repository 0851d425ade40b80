package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every relative link in the repository's Markdown files leads to an existing file and heading.
func TestLinks(t *testing.T) {
	known := anchorCache{}
	for _, page := range sourceFiles(t, ".md") {
		for _, target := range brokenLinks(t, page, known) {
			t.Errorf("%s: broken link to %s", page, target)
		}
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	text := "# The `--ydb` flag, [again](page.md)\n## Twice\n## Twice\n```sh\n# comment\n[a](in-block.md)\n```\n" +
		"[a](#the---ydb-flag-again) [b](page.md#twice-1) [c](https://example.org/x) `[d](in-span.md)`\n" +
		"[`e`](missing.md) ![f](missing.png) [g](#comment) [h](page.md#twice-2)\n\n[i]: defined.md\n"
	if err := os.WriteFile(page, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	want := []string{"missing.md", "missing.png", "#comment", "page.md#twice-2", "defined.md"}
	if got := brokenLinks(t, page, anchorCache{}); !slices.Equal(got, want) {
		t.Errorf("broken links %q, want %q", got, want)
	}
}

// anchorCache has the anchors of each file that a link has led to.
type anchorCache map[string]map[string]bool

func (c anchorCache) has(t *testing.T, file, anchor string) bool {
	t.Helper()
	if c[file] == nil {
		c[file] = anchors(read(t, file))
	}
	return c[file][anchor]
}

func brokenLinks(t *testing.T, page string, known anchorCache) (broken []string) {
	t.Helper()
	for _, match := range linkTarget.FindAllStringSubmatch(withoutCode(read(t, page)), -1) {
		target := match[1] + match[2]
		if strings.Contains(target, ":") {
			continue // an absolute URL
		}
		name, anchor, _ := strings.Cut(target, "#")
		file := page
		if name != "" {
			file = filepath.Join(filepath.Dir(page), filepath.FromSlash(name))
		}
		if _, err := os.Stat(file); err != nil || anchor != "" && !known.has(t, file, anchor) {
			broken = append(broken, target)
		}
	}
	return broken
}

var (
	heading     = regexp.MustCompile(`(?m)^#+ +(.*\S)`)
	notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
)

// anchors returns the anchors that GitHub generates for a page's headings.
func anchors(text string) map[string]bool {
	found := map[string]bool{}
	for _, match := range heading.FindAllStringSubmatch(blank(codeBlock, text), -1) {
		title := notInAnchor.ReplaceAllString(linkTarget.ReplaceAllString(match[1], ""), "")
		base := strings.ReplaceAll(strings.ToLower(title), " ", "-")
		anchor := base
		for n := 1; found[anchor]; n++ {
			anchor = fmt.Sprintf("%s-%d", base, n)
		}
		found[anchor] = true
	}
	return found
}

func TestIndexListsEveryPage(t *testing.T) {
	pages, err := filepath.Glob("*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found %d pages: %v", len(pages), err)
	}

	index := read(t, "README.md")
	for _, page := range pages {
		if page == "README.md" {
			continue
		}
		if !strings.Contains(index, "("+page+")") {
			t.Errorf("README.md does not list %s", page)
		}
	}
}

func TestADRIndex(t *testing.T) {
	records, err := filepath.Glob("adr/[0-9]*.md")
	if err != nil || len(records) == 0 {
		t.Fatalf("found %d records: %v", len(records), err)
	}
	index := read(t, "adr/README.md")
	for _, record := range records {
		if !strings.Contains(index, "("+filepath.Base(record)+")") {
			t.Errorf("adr/README.md does not list %s", record)
		}
	}
}

package docs

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// history matches the name of a release of sqsgate, or a format level. A bare number such as 0.4 can be a measurement.
var history = regexp.MustCompile(`(?i)\bformat\s+levels?\b|\blevel\s+\d|\bv?0\.\d+\.\d+|` +
	`\b(sqsgate|releases?|versions?|gateways?)\s+((of|before|from|since)\s+)?0\.\d`)

// The manual describes the current product. Only the page on upgrading needs its history.
func TestOnlyUpgradingNamesReleases(t *testing.T) {
	pages, err := filepath.Glob("*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found %d pages: %v", len(pages), err)
	}
	for _, page := range append(pages, "../README.md", "../cmd/sqsload/README.md", "../cmd/sqsimport/README.md") {
		if page == "upgrading.md" {
			continue
		}
		for _, found := range namedHistory(read(t, page)) {
			t.Errorf("%s says %q, which belongs in upgrading.md", page, found)
		}
	}
}

func TestNamedHistoryIsFound(t *testing.T) {
	got := namedHistory("Release 0.4, gateways of 0.5, v0.6.0 and a format\nlevel, but not 0.4 s, 127.0.0.1 or `0.0.0.0:9324`.")
	want := []string{"Release 0.4", "gateways of 0.5", "v0.6.0", "format\nlevel"}
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

var ipAddress = regexp.MustCompile(`\d+(\.\d+){3}`)

func namedHistory(text string) []string {
	return history.FindAllString(blank(ipAddress, blank(codeBlock, text)), -1)
}

// retiredCases are the identifiers of deleted edge cases. Earlier releases of the manual give them another meaning.
var retiredCases = strings.Fields(`C1 C4 C5 C7 C8 D2a D2b D4a D4b D5 D7 D8 D9 D10 D11 D12
	G1 G3 G5 G6 G7 G9 G14 G15 G17 G20 K4 K5 K6 K7 M3 M4 M6 M9 M10 M11 M12
	P1 P3 P4 R1 R2 R3 R4 R5 R8 R9 S1 S2 S3 S6 S8 S10 S11 T10 T11 T12 W1 W3`)

// Each edge case has its own identifier, a condition, an effect and a remedy.
func TestEdgeCases(t *testing.T) {
	identifier := regexp.MustCompile(`^[A-Z]\d+[a-z]?$`)
	seen := map[string]bool{}
	for line := range strings.Lines(read(t, "edge-cases.md")) {
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| id |") {
			continue
		}
		cells := strings.Split(strings.TrimSuffix(strings.TrimPrefix(line, "| "), " |\n"), " | ")
		if len(cells) != 4 || slices.Contains(cells, "") || !identifier.MatchString(cells[0]) {
			t.Errorf("want an identifier, a condition, an effect and a remedy in %q", line)
		}
		if seen[cells[0]] {
			t.Errorf("%s is used twice", cells[0])
		}
		if slices.Contains(retiredCases, cells[0]) {
			t.Errorf("%s belonged to a deleted case", cells[0])
		}
		seen[cells[0]] = true
	}
	if len(seen) == 0 {
		t.Error("the page has no case")
	}
}

package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// terms lists non-standard words and their replacements. Words that also have an ordinary meaning,
// such as "make" or "home", are left to review.
var terms = []struct {
	avoid *regexp.Regexp
	use   string
}{
	{words(`(un)?answer(s|ed|ing)?`), "response or respond"},
	{words(`refus(e|es|ed|ing|al|als)`), "reject"},
	{words(`catalogues?`), "catalog"},
	{words(`damaged`), "corrupt"},
	{words(`processor time`), "CPU time"},
	{words(`beats?`), "heartbeat"},
	{words(`expel(s|led|ling)?`), "evict"},
	{words(`mandates?`), "ownership lease"},
	{words(`greetings?`), "handshake"},
	{words(`troubles?`), "error or problem"},
	{words(`at work|under way`), "in flight or in progress"},
	{words(`hand(s|ed|ing)? out`), "deliver"},
	{words(`(gives?|given|gave) back`), "return or free"},
	{words(`(stands?|standing|stood) still`), "stall"},
	{words(`believe[sd]?`), "trust"},
	{words(`whoever|strangers?`), "a noun, such as client or gateway"},
}

func words(pattern string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)\b(` + strings.ReplaceAll(pattern, " ", `\s+`) + `)\b`)
}

// literal matches flags and the operating system's error text, which keep their wording.
var literal = regexp.MustCompile(`--[a-z-]+|(?i:connection refused)`)

// The Markdown files follow the writing rules of CONTRIBUTING.md. Code and link targets are exempt,
// because released names must not change.
func TestStandardTerms(t *testing.T) {
	for _, page := range sourceFiles(t, ".md") {
		for _, finding := range nonStandardTerms(read(t, page)) {
			t.Errorf("%s:%d: replace %q with %s", page, finding.line, finding.word, finding.use)
		}
	}
}

func TestNonStandardTermsAreFound(t *testing.T) {
	got := nonStandardTerms("```\nrefused\n```\n`answer`, [heartbeat](catalogue.md), --answer-bytes\nRefused while under\nway.")
	want := []finding{{5, "Refused", "reject"}, {5, "under\nway", "in flight or in progress"}}
	if !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

type finding struct {
	line      int
	word, use string
}

func nonStandardTerms(text string) (found []finding) {
	text = blank(literal, blank(linkTarget, withoutCode(text)))
	for _, term := range terms {
		for _, at := range term.avoid.FindAllStringIndex(text, -1) {
			found = append(found, finding{1 + strings.Count(text[:at[0]], "\n"), text[at[0]:at[1]], term.use})
		}
	}
	return found
}

package docs

import (
	"go/scanner"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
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

// shorthand lists phrases that a new reader cannot understand, and their replacements. Unlike terms, it also
// applies to comments.
var shorthand = []struct {
	avoid *regexp.Regexp
	use   string
}{
	{phrase(`only (found|looked up)|discovered, unused`), "another application's consumer, or a queue that was never loaded"},
	{phrase(`found queues?`), "discovered queue"},
	{phrase(`denied periods?`), "retention change that YDB denied"},
	{phrase(`first periods?`), "the name of the setting, such as MessageRetentionPeriod"},
	{phrase(`may be another application's`), "possibly external, or may belong to another application"},
	{phrase(`named consumers?`), "non-default consumer"},
	{phrase(`next start`), "next startup"},
	{phrase(`missing rights?`), "missing permission"},
	{phrase(`lacks? (a|the) right`), "lacks permission"},
	{phrase(`reads? of (a )?backlogs?`), "backlog read"},
	{phrase(`short disk`), "low disk space"},
	{phrase(`in vain`), "the outcome, such as an empty poll"},
}

// phrase compiles a pattern for lower-case text. It leaves the leading word boundary to the caller, because a
// pattern that begins with a literal is much faster.
func phrase(pattern string) *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(pattern, " ", `\s+`) + `\b`)
}

// commentedPackages are the directories whose comments must be free of shorthand, including their subdirectories.
var commentedPackages = []string{"codec", "consumer", "gateway", "internal/ydb", "partition"}

// literal matches text that keeps its wording: flags, the operating system's error text, and a heading in releasedLinks.
var literal = regexp.MustCompile(`--[a-z-]+|(?i:connection refused)|# Reads of backlogs`)

// quoted matches a quotation in a comment, such as the text of a released message.
var quoted = regexp.MustCompile(`"[^"\n]*"`)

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

func TestCommentsHaveNoShorthand(t *testing.T) {
	files := sourceFiles(t, ".go")
	for _, dir := range commentedPackages {
		prefix := filepath.Join(root, dir) + string(filepath.Separator)
		checked := 0
		for _, file := range files {
			if !strings.HasPrefix(file, prefix) || strings.HasSuffix(file, "_test.go") {
				continue
			}

			checked++
			for _, finding := range shorthandIn(commentsOf(read(t, file))) {
				t.Errorf("%s:%d: replace %q with %s", file, finding.line, finding.word, finding.use)
			}
		}

		if checked == 0 {
			t.Errorf("%s has no Go files", dir)
		}
	}
}

func TestShorthandIsFound(t *testing.T) {
	got := nonStandardTerms("## Reads of backlogs\nAn unnamed consumer, `only looked up`.\nReads of backlogs wait.")
	want := []finding{{3, "reads of backlogs", "backlog read"}}
	if !slices.Equal(got, want) {
		t.Errorf("found %v in a page, want %v", got, want)
	}

	got = shorthandIn(commentsOf("var s = `// in vain`\n// It prints \"only looked up\".\n\n// A named\n// consumer.\n"))
	want = []finding{{4, "named\n consumer", "non-default consumer"}}
	if !slices.Equal(got, want) {
		t.Errorf("found %v in comments, want %v", got, want)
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
	return append(found, shorthandIn(text)...)
}

func shorthandIn(text string) (found []finding) {
	text = strings.ToLower(text)
	for _, term := range shorthand {
		for _, at := range term.avoid.FindAllStringIndex(text, -1) {
			before := text[:at[0]]
			previous, _ := utf8.DecodeLastRuneInString(before)
			if !unicode.IsLetter(previous) {
				found = append(found, finding{1 + strings.Count(before, "\n"), text[at[0]:at[1]], term.use})
			}
		}
	}
	return found
}

// commentsOf returns the comments of a Go file without their quotations. Each comment keeps its line number.
func commentsOf(source string) string {
	file := token.NewFileSet().AddFile("", -1, len(source))
	var tokens scanner.Scanner
	tokens.Init(file, []byte(source), nil, scanner.ScanComments)

	var comments strings.Builder
	line := 1
	for at, kind, text := tokens.Scan(); kind != token.EOF; at, kind, text = tokens.Scan() {
		if kind != token.COMMENT {
			continue
		}

		first := file.PositionFor(at, false).Line
		comments.WriteString(strings.Repeat("\n", first-line))
		comments.WriteString(strings.TrimPrefix(text, "//"))
		line = first + strings.Count(text, "\n")
	}
	return blank(quoted, comments.String())
}

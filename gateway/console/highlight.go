package console

import (
	"strings"
	"unicode/utf8"
)

const (
	maxMarks = 100
	// contextBytes is how much of a body precedes the match in its preview.
	contextBytes = 24
)

// span is a part of a text. A template highlights the matches.
type span struct {
	Text  string
	Match bool
}

// highlight splits a text at the occurrences of match, which may be "".
func highlight(text, match string) []span {
	if match == "" {
		return []span{{Text: text}}
	}
	var spans []span
	for i, between := range strings.SplitN(text, match, maxMarks+1) {
		if i > 0 {
			spans = append(spans, span{Text: match, Match: true})
		}
		spans = append(spans, span{Text: between})
	}
	return spans
}

// fromMatch drops the start of a text, so that even a narrow preview shows the first match.
func fromMatch(text, match string) string {
	start := strings.Index(text, match) - contextBytes
	if start <= 0 {
		return text
	}
	for !utf8.RuneStart(text[start]) {
		start++
	}
	return "…" + text[start:]
}

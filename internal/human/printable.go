package human

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Line makes a client's text safe to show on one line of a terminal or a page. It replaces control
// characters, invisible characters such as bidirectional overrides, and invalid UTF-8 with Go's
// escape sequences. It does not escape HTML.
func Line(s string) string { return escape(s, "") }

// Lines is like Line, but keeps line feeds and tabs.
func Lines(s string) string { return escape(s, "\n\t") }

func escape(s, kept string) string {
	var b strings.Builder
	b.Grow(len(s))
	for s != "" {
		r, n := utf8.DecodeRuneInString(s)
		if invalid := r == utf8.RuneError && n == 1; !invalid && (unicode.IsGraphic(r) || strings.ContainsRune(kept, r)) {
			b.WriteString(s[:n])
		} else {
			b.WriteString(strings.Trim(strconv.Quote(s[:n]), `"`))
		}
		s = s[n:]
	}
	return b.String()
}

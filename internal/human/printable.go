package human

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Line makes a client's text safe to show on one line of a terminal or a page. It replaces control
// characters, invisible characters such as bidirectional overrides, and invalid UTF-8 with Go's
// escape sequences. It keeps a zero-width joiner or non-joiner between two visible characters beyond
// ASCII, as in Persian words and emoji. It does not escape HTML.
func Line(s string) string { return escape(s, "") }

// Lines is like Line, but keeps line feeds and tabs.
func Lines(s string) string { return escape(s, "\n\t") }

// Escaped returns s as in a Go string literal, without the quotation marks, so that it is safe for a terminal.
// Unlike Line, it also escapes backslashes and quotation marks.
func Escaped(s string) string { return strings.Trim(strconv.Quote(s), `"`) }

// JSON replaces the characters in encoded JSON that are not graphic with JSON's escape sequences.
// The encoder has already replaced invalid UTF-8 and the control characters below U+0020.
func JSON(encoded []byte) []byte {
	out := make([]byte, 0, len(encoded)+1)
	for {
		i := bytes.IndexFunc(encoded, func(r rune) bool { return r > '~' && !unicode.IsGraphic(r) })
		if i < 0 {
			return append(out, encoded...)
		}
		r, n := utf8.DecodeRune(encoded[i:])
		out = append(out, encoded[:i]...)
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
		encoded = encoded[i+n:]
	}
}

func escape(s, kept string) string {
	var b strings.Builder
	b.Grow(len(s))
	var previous rune
	for s != "" {
		r, n := utf8.DecodeRuneInString(s)
		invalid := r == utf8.RuneError && n == 1
		printable := unicode.IsGraphic(r) || strings.ContainsRune(kept, r) || joins(previous, r, s[n:])
		if !invalid && printable {
			b.WriteString(s[:n])
		} else {
			b.WriteString(strings.Trim(strconv.Quote(s[:n]), `"`))
		}
		previous = r
		s = s[n:]
	}
	return b.String()
}

// joins reports whether r is a zero-width joiner or non-joiner that shapes its neighbors.
func joins(previous, r rune, rest string) bool {
	if r != '\u200c' && r != '\u200d' {
		return false
	}
	next, _ := utf8.DecodeRuneInString(rest)
	shaped := func(r rune) bool { return r > unicode.MaxASCII && r != utf8.RuneError && unicode.IsPrint(r) }
	return shaped(previous) && shaped(next)
}

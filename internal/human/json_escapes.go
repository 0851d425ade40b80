package human

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// maxEscapeDepth is how often a search decodes the escapes of a text. JSON inside an SNS notification needs two rounds.
const maxEscapeDepth = 3

// Find reports whether text contains match. If text begins like JSON, it also finds a match that is written with
// escapes, and then returns the text with those decoded. Otherwise it returns text. The text may be truncated.
func Find(text, match []byte) (decoded []byte, found bool) {
	decoded = text
	for depth := 0; !bytes.Contains(decoded, match); depth++ {
		if depth == maxEscapeDepth || !hasEscapes(decoded) {
			return text, false
		}
		decoded = unescape(decoded, func(rune) bool { return true })
	}
	return decoded, true
}

// ReadableJSON decodes the escapes that JSON does not require, such as \u00e9. It returns other text unchanged.
func ReadableJSON(text []byte) []byte {
	if !hasEscapes(text) {
		return text
	}
	return unescape(text, func(r rune) bool { return r >= ' ' && r != '"' && r != '\\' })
}

// hasEscapes reports whether text begins like JSON and has a backslash.
func hasEscapes(text []byte) bool {
	text = bytes.TrimLeft(text, " \t\r\n")
	return bytes.IndexByte(text, '\\') > 0 && strings.IndexByte(`{["`, text[0]) >= 0
}

// unescape decodes the valid escapes of the characters that wanted accepts.
func unescape(text []byte, wanted func(rune) bool) []byte {
	out := make([]byte, 0, len(text))
	for {
		start := bytes.IndexByte(text, '\\')
		if start < 0 {
			return append(out, text...)
		}

		r, size := leadingEscape(text[start:])
		if r != invalidEscape && wanted(r) {
			out = utf8.AppendRune(append(out, text[:start]...), r)
		} else {
			out = append(out, text[:start+size]...)
		}
		text = text[start+size:]
	}
}

const (
	invalidEscape = -1
	unitSize      = len(`\u0000`)
)

// leadingEscape decodes the start of a text that begins with a backslash.
func leadingEscape(text []byte) (r rune, size int) {
	if len(text) > 1 {
		if i := strings.IndexByte(`"\/bfnrt`, text[1]); i >= 0 {
			return rune("\"\\/\b\f\n\r\t"[i]), 2
		}
	}

	r = leadingUnit(text)
	if r == invalidEscape {
		return r, 1
	}
	if !utf16.IsSurrogate(r) {
		return r, unitSize
	}

	r = utf16.DecodeRune(r, leadingUnit(text[unitSize:]))
	if r == utf8.RuneError {
		return invalidEscape, unitSize
	}
	return r, 2 * unitSize
}

// leadingUnit returns the UTF-16 code unit of a leading \uXXXX, or invalidEscape.
func leadingUnit(text []byte) rune {
	if len(text) < unitSize || !bytes.HasPrefix(text, []byte(`\u`)) {
		return invalidEscape
	}

	unit, err := strconv.ParseUint(string(text[2:unitSize]), 16, 16)
	if err != nil {
		return invalidEscape
	}
	return rune(unit)
}

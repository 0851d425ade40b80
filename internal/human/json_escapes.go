package human

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// maxJSONDepth is how many levels of JSON are decoded. JSON inside an SNS notification is the second level.
const maxJSONDepth = 3

// The first characters of JSON that is decoded. A text in quotes is JSON only as a whole body, because within a string
// it is more likely a quoted path.
const (
	bodyStarts   = `{["`
	nestedStarts = `{[`
)

// Find reports whether text contains match. In JSON, it searches what the strings mean, so it finds a match that is
// written with escapes, and does not find 00e9 in \u00e9. A string is decoded again only if it holds a JSON object or array,
// or is the Message of an SNS notification and holds any JSON. A match with a backslash is also compared with the escapes as they are written.
//
// decoded is the form of text that contains the match, or else text itself. The text may be truncated.
func Find(text, match []byte) (decoded []byte, found bool) {
	depth := maxJSONDepth
	if len(match) == 0 || bytes.IndexByte(match, '\\') >= 0 {
		depth = 0
	}
	for ; depth <= maxJSONDepth; depth++ {
		decoded = decodeStrings(text, depth, false)
		if bytes.Contains(decoded, match) {
			return decoded, true
		}
	}
	return text, false
}

// ReadableJSON decodes the escapes that JSON does not require, such as \u00e9, also in a string that holds a JSON object
// or array. It returns other text unchanged. The text may be truncated.
func ReadableJSON(text []byte) []byte { return decodeStrings(text, maxJSONDepth, true) }

// decodeStrings decodes the given number of levels of JSON. If keepSyntax is set, the result remains JSON.
func decodeStrings(text []byte, depth int, keepSyntax bool) []byte {
	if depth == 0 || !isEscapedJSON(text, bodyStarts, true) {
		return text
	}
	return appendDecoded(make([]byte, 0, len(text)), text, depth, keepSyntax)
}

// appendDecoded is decodeStrings for a text that is known to be JSON.
func appendDecoded(out, text []byte, depth int, keepSyntax bool) []byte {
	starts := nestedStarts
	for {
		start := bytes.IndexByte(text, '"') + 1
		if start == 0 {
			return append(out, text...)
		}
		end := start + stringLength(text[start:])
		truncated := end == len(text)
		written := text[start:end]
		out = append(out, text[:start]...)

		meant := unescape(written, func(rune) bool { return true })
		nested := depth > 1 && isEscapedJSON(meant, starts, truncated)
		switch {
		case nested && keepSyntax:
			quoted, _ := jsontext.AppendQuote(nil, appendDecoded(nil, meant, depth-1, true)) // It replaces invalid UTF-8.
			out = append(out, quoted[1:len(quoted)-1]...)
		case nested:
			out = appendDecoded(out, meant, depth-1, false)
		case keepSyntax:
			out = append(out, unescape(written, func(r rune) bool { return r >= ' ' && r != '"' && r != '\\' })...)
		default:
			out = append(out, meant...)
		}

		if truncated {
			return out
		}
		out = append(out, '"')
		text = text[end+1:]

		starts = nestedStarts
		if string(written) == "Message" && bytes.HasPrefix(bytes.TrimLeft(text, " "), []byte(":")) {
			starts = bodyStarts
		}
	}
}

// stringLength returns the index of the quote that ends a JSON string, or len(text). text follows the opening quote.
func stringLength(text []byte) int {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i
		case '\\':
			i++
		}
	}
	return len(text)
}

// isEscapedJSON reports whether text has a backslash, and consists of JSON values. Its first character must be in starts.
func isEscapedJSON(text []byte, starts string, mayBeTruncated bool) bool {
	text = bytes.TrimLeft(text, " \t\r\n")
	if bytes.IndexByte(text, '\\') < 0 || strings.IndexByte(starts, text[0]) < 0 {
		return false
	}

	for _, number := range []string{"NaN", "Infinity"} { // JSON lacks them, but Python writes them by default.
		text = bytes.ReplaceAll(text, []byte(number), []byte("0"))
	}

	values := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		if _, err := values.ReadValue(); err != nil {
			return errors.Is(err, io.EOF) || (mayBeTruncated && errors.Is(err, io.ErrUnexpectedEOF))
		}
	}
}

// unescape decodes the valid escapes of the characters that wanted accepts.
func unescape(text []byte, wanted func(rune) bool) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return text
	}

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

package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// whyIncomplete explains a keys file that is not JSON, and does not end with endMarker.
func whyIncomplete(raw []byte) error {
	lines := strings.Split(strings.ReplaceAll(string(raw), "\r\n", "\n"), "\n")
	marker := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), endMarker) })
	if marker >= 0 {
		return fmt.Errorf("line %d: the file must end with %q at the start of a line, and not even a comment may follow", marker+1, endMarker)
	}

	if line := trailingCommaLine(raw); line > 0 {
		return fmt.Errorf("line %d has a trailing comma, which JSON does not allow", line)
	}
	if line := jsonCommentLine(raw); line > 0 {
		return fmt.Errorf("line %d has a comment, which JSON does not allow: remove it, or write YAML whose last line is %q", line, endMarker)
	}
	return fmt.Errorf("the file is incomplete or not a keys file: want YAML whose last line is %q, or JSON", endMarker)
}

// jsonCommentLine returns the line of a comment if that is the first error in a JSON text, and otherwise 0.
func jsonCommentLine(raw []byte) int {
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(raw, new(any)))
	if !ok || syntax.Offset == 0 {
		return 0
	}

	before, rest := raw[:syntax.Offset-1], string(raw[syntax.Offset-1:])
	inJSON := len(bytes.TrimSpace(before)) > 0 || matches(`^(\s*#.*\n)+\s*\{`, rest) // YAML may begin with # too.
	if matches(`^/[/*]`, rest) || (inJSON && rest[0] == '#') {
		return bytes.Count(before, []byte("\n")) + 1
	}
	return 0
}

// trailingCommaLine returns the line of a trailing comma if that is the first error in a JSON text, and otherwise 0.
func trailingCommaLine(raw []byte) int {
	const space = " \t\r\n"
	before := bytes.TrimRight(raw, space)
	if !json.Valid(bytes.TrimSuffix(before, []byte(","))) {
		// The comma does not follow the whole text, so the parser must have stopped at a closing bracket.
		syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(raw, new(any)))
		if !ok || syntax.Offset == 0 {
			return 0
		}
		at := syntax.Offset - 1
		if raw[at] != ']' && raw[at] != '}' {
			return 0
		}
		before = bytes.TrimRight(raw[:at], space)
	}

	if !bytes.HasSuffix(before, []byte(",")) {
		return 0
	}
	return bytes.Count(before, []byte("\n")) + 1
}

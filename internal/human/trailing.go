package human

import (
	"fmt"
	"unicode"
	"unicode/utf8"
)

// Trailing returns "a comma", "a line break" or "a space" if text ends with one, and otherwise "".
func Trailing(text string) string {
	last, _ := utf8.DecodeLastRuneInString(text)
	switch {
	case last == ',':
		return "a comma"
	case last == '\n', last == '\r':
		return "a line break"
	case unicode.IsSpace(last):
		return "a space"
	}
	return ""
}

// ExplainTrailing adds the likely cause to the error about a rejected value, if Trailing finds one.
func ExplainTrailing(err error, value string) error {
	if stray := Trailing(value); stray != "" {
		return fmt.Errorf("%w; the value ends with %s", err, stray)
	}
	return err
}

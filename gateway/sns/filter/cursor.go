package filter

import (
	"bytes"
	"encoding/json"
)

// cursor reads the tokens of valid JSON. Unlike json.Decoder, it allocates nothing for the values
// that a policy does not use.
type cursor struct{ rest []byte }

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }

// endsScalar reports whether c ends a number or a literal.
func endsScalar(c byte) bool { return isSeparator(c) || c == '}' || c == ']' }

// peek skips separators and returns the first byte of the next token.
func (c *cursor) peek() byte {
	for isSeparator(c.rest[0]) {
		c.rest = c.rest[1:]
	}
	return c.rest[0]
}

// enter consumes the bracket that peek returned.
func (c *cursor) enter() { c.rest = c.rest[1:] }

// more reports whether the current object or array continues. If not, it consumes the closing bracket.
func (c *cursor) more() bool {
	if b := c.peek(); b != '}' && b != ']' {
		return true
	}
	c.rest = c.rest[1:]
	return false
}

// token consumes a string with its quotes, a number or a literal.
func (c *cursor) token() []byte {
	n := 1
	if c.peek() == '"' {
		n += closingQuote(c.rest, 0)
	} else {
		for n < len(c.rest) && !endsScalar(c.rest[n]) {
			n++
		}
	}
	token := c.rest[:n]
	c.rest = c.rest[n:]
	return token
}

// skip consumes a value of any type.
func (c *cursor) skip() {
	if first := c.peek(); first != '{' && first != '[' {
		c.token()
		return
	}

	rest := c.rest
	n := 1
	for depth := 1; depth > 0; n++ {
		switch rest[n] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			n = closingQuote(rest, n)
		}
	}
	c.rest = rest[n:]
}

// closingQuote returns the index of the quote that ends the string at text[start].
func closingQuote(text []byte, start int) int {
	n := start + 1
	for ; text[n] != '"'; n++ {
		if text[n] == '\\' {
			n++
		}
	}
	return n
}

func unquote(token []byte) string {
	if bytes.IndexByte(token, '\\') < 0 {
		return string(token[1 : len(token)-1])
	}
	var text string
	_ = json.Unmarshal(token, &text) // the token is a valid string
	return text
}

func tokenScalar(token []byte) scalar {
	switch token[0] {
	case '"':
		return stringScalar(unquote(token))
	case 'n':
		return scalar{kind: scalarNull}
	case 't':
		return scalar{kind: scalarTrue}
	case 'f':
		return scalar{kind: scalarFalse}
	}
	v, _ := numberScalar(string(token)) // a number that overflows is infinite, and compares as such
	return v
}

package wire

import (
	"encoding/binary"
	"unicode/utf8"
)

const hexDigits = "0123456789abcdef"

// appendJSON appends s as the inside of a JSON string. Bytes that are not UTF-8
// become the replacement character.
func appendJSON(dst, s []byte) []byte {
	if !utf8.Valid(s) {
		s = []byte(string([]rune(string(s))))
	}
	for {
		n := plain(s)
		dst = append(dst, s[:n]...)
		if n == len(s) {
			return dst
		}
		dst = escapeJSON(dst, s[n])
		s = s[n+1:]
	}
}

func escapeJSON(dst []byte, c byte) []byte {
	switch c {
	case '"', '\\':
		return append(dst, '\\', c)
	case '\n':
		return append(dst, '\\', 'n')
	case '\r':
		return append(dst, '\\', 'r')
	case '\t':
		return append(dst, '\\', 't')
	}
	return append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
}

// appendJSONString appends s as the inside of a JSON string. It has a fast path for ASCII that needs no escapes.
func appendJSONString(dst []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		escaped := c < 0x20 || c == '"' || c == '\\'
		if escaped || c >= utf8.RuneSelf {
			return appendJSON(dst, []byte(s))
		}
	}
	return append(dst, s...)
}

// appendXML appends s as character data. Quotes are escaped as at AWS. A carriage return must be
// escaped, because parsers would normalize it to a line feed.
// Characters that are invalid in XML become the replacement character.
func appendXML(dst, s []byte) []byte {
	if !utf8.Valid(s) {
		s = []byte(string([]rune(string(s))))
	}
	for {
		n := plainXML(s)
		dst = append(dst, s[:n]...)
		if n == len(s) {
			return dst
		}
		s = s[n:]
		size := 1
		with := "\ufffd"
		switch s[0] {
		case '&':
			with = "&amp;"
		case '<':
			with = "&lt;"
		case '>':
			with = "&gt;"
		case '"':
			with = "&quot;"
		case '\r':
			with = "&#xD;"
		case '\t', '\n':
			with = string(s[:1])
		case nonCharacterLead:
			// U+FFFE, U+FFFF, or another character with the same first byte.
			size = 3
			if s[1] != 0xbf || s[2] < 0xbe {
				with = string(s[:3])
			}
		}
		dst = append(dst, with...)
		s = s[size:]
	}
}

// nonCharacterLead is the first of the three UTF-8 bytes of U+FFFE and U+FFFF.
const nonCharacterLead = 0xef

// appendXMLString appends s as XML text. It has a fast path for ASCII that needs no escapes.
func appendXMLString(dst []byte, s string) []byte {
	for i := range len(s) {
		if xmlSpecial(s[i]) || s[i] >= utf8.RuneSelf {
			return appendXML(dst, []byte(s))
		}
	}
	return append(dst, s...)
}

func xmlSpecial(c byte) bool {
	switch c {
	case '"', '&', '<', '>', nonCharacterLead:
		return true
	}
	return c < 0x20
}

// plainXML returns the length of the prefix of b that has no xmlSpecial byte. It scans
// eight bytes at a time.
func plainXML(b []byte) int {
	n := 0
	for ; len(b)-n >= 8; n += 8 {
		w := binary.LittleEndian.Uint64(b[n:])
		hit := zeroBytes(w^(ones*'"')) | zeroBytes(w^(ones*'&')) | zeroBytes(w^(ones*'<')) | zeroBytes(w^(ones*'>')) |
			zeroBytes(w^(ones*nonCharacterLead)) | ((w-ones*0x20)&^w)&highs
		if hit != 0 {
			break
		}
	}
	for n < len(b) && !xmlSpecial(b[n]) {
		n++
	}
	return n
}

const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// zeroBytes sets the high bit of every byte of w that is zero. Bytes above a zero
// byte may be false positives.
func zeroBytes(w uint64) uint64 { return (w - ones) &^ w & highs }

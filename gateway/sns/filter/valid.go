package filter

import "strings"

// maxDepth is the deepest nesting that package json accepts.
const maxDepth = 10000

// valid gives the same result as json.Valid, which would take most of the time of reading a body.
func valid(text []byte) bool {
	end := validValue(text, 0, 0)
	return end >= 0 && afterSpace(text, end) == len(text)
}

// byteAt returns 0 outside the text.
func byteAt(text []byte, i int) byte {
	if uint(i) < uint(len(text)) {
		return text[i]
	}
	return 0
}

func afterSpace(text []byte, i int) int {
	for ; i < len(text); i++ {
		if c := text[i]; c > ' ' || (c != ' ' && c != '\n' && c != '\t' && c != '\r') {
			break
		}
	}
	return i
}

// The functions below check the part of the text that begins at i. They return where it ends, or -1 if it is invalid.

func validValue(text []byte, i, depth int) int {
	i = afterSpace(text, i)
	switch byteAt(text, i) {
	case '"':
		return validString(text, i)
	case '{':
		return validMembers(text, i, depth+1, '}')
	case '[':
		return validMembers(text, i, depth+1, ']')
	case 't':
		return validWord(text, i, "true")
	case 'f':
		return validWord(text, i, "false")
	case 'n':
		return validWord(text, i, "null")
	}
	return validNumber(text, i)
}

// validMembers checks an object or an array.
func validMembers(text []byte, i, depth int, closing byte) int {
	if depth > maxDepth {
		return -1
	}
	if next := afterSpace(text, i+1); byteAt(text, next) == closing {
		return next + 1
	}

	for { // i is at the opening bracket or at a comma
		if closing == '}' {
			i = validString(text, afterSpace(text, i+1))
			if i < 0 {
				return -1
			}
			i = afterSpace(text, i)
			if byteAt(text, i) != ':' {
				return -1
			}
		}

		i = validValue(text, i+1, depth)
		if i < 0 {
			return -1
		}
		i = afterSpace(text, i)
		if byteAt(text, i) == closing {
			return i + 1
		}
		if byteAt(text, i) != ',' {
			return -1
		}
	}
}

func validWord(text []byte, i int, word string) int {
	end := i + len(word)
	if end > len(text) || string(text[i:end]) != word {
		return -1
	}
	return end
}

func validString(text []byte, i int) int {
	if byteAt(text, i) != '"' {
		return -1
	}
	for i++; i < len(text) && text[i] >= ' '; i++ {
		switch text[i] {
		case '"':
			return i + 1
		case '\\':
			i++
			if !isEscape(text, i) {
				return -1
			}
		}
	}
	return -1
}

// isEscape reports whether the text at i may follow a backslash.
func isEscape(text []byte, i int) bool {
	if byteAt(text, i) != 'u' {
		return strings.IndexByte(`"\/bfnrt`, byteAt(text, i)) >= 0
	}
	for digit := range 4 {
		if strings.IndexByte("0123456789abcdefABCDEF", byteAt(text, i+1+digit)) < 0 {
			return false
		}
	}
	return true
}

func validNumber(text []byte, i int) int {
	if byteAt(text, i) == '-' {
		i++
	}
	if byteAt(text, i) == '0' {
		i++
	} else {
		i = validDigits(text, i)
	}

	if byteAt(text, i) == '.' {
		i = validDigits(text, i+1)
	}
	if c := byteAt(text, i); c == 'e' || c == 'E' {
		i++
		if sign := byteAt(text, i); sign == '+' || sign == '-' {
			i++
		}
		i = validDigits(text, i)
	}
	return i
}

func validDigits(text []byte, i int) int {
	end := i
	for byteAt(text, end)-'0' <= 9 {
		end++
	}
	if end == i {
		return -1
	}
	return end
}

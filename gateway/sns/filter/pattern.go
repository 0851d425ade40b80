package filter

import (
	"strings"
	"unicode/utf8"
)

// pattern is a string pattern, split at its wildcards. The prefix "a" is {"a", ""}, and the suffix "a" is {"", "a"}.
type pattern struct {
	parts      []string
	ignoreCase bool // only for a whole string, a prefix or a suffix
}

func parsePattern(operator, text string) (pattern, error) {
	switch operator {
	case opPrefix:
		return pattern{parts: []string{text, ""}}, nil
	case opSuffix:
		return pattern{parts: []string{"", text}}, nil
	case opIgnoreCase:
		return pattern{parts: []string{text}, ignoreCase: true}, nil
	}
	return parseWildcard(text)
}

// parseWildcard splits text at each *. A backslash escapes * and itself. Positions in errors count from 1.
func parseWildcard(text string) (pattern, error) {
	var p pattern
	var part []byte
	for i := 0; i < len(text); i++ {
		switch rest := text[i:]; {
		case strings.HasPrefix(rest, "**"):
			return pattern{}, invalid("Consecutive wildcard characters at pos %d", i+1)
		case rest[0] == '*':
			p.parts = append(p.parts, string(part))
			part = nil
			if len(p.parts) > maxWildcards {
				return pattern{}, invalid("Filter policy is too complex: a pattern can not have more than %d wildcards", maxWildcards)
			}
		case strings.HasPrefix(rest, `\*`), strings.HasPrefix(rest, `\\`):
			i++
			part = append(part, text[i])
		case rest[0] == '\\':
			return pattern{}, invalid("Invalid escape character at pos %d", i+1)
		default:
			part = append(part, rest[0])
		}
	}
	p.parts = append(p.parts, string(part))
	return p, nil
}

// points returns the wildcard complexity that AWS assigns to the pattern.
func (p *pattern) points() int {
	if len(p.parts) > 2 {
		return 3
	}
	return 1
}

// match takes the leftmost occurrence of each part, so it never backtracks.
func (p *pattern) match(text string) bool {
	last := len(p.parts) - 1
	if last == 0 {
		return text == p.parts[0] || (p.ignoreCase && strings.EqualFold(text, p.parts[0]))
	}
	if p.ignoreCase {
		return hasPrefixFold(text, p.parts[0]) && hasSuffixFold(text, p.parts[last])
	}
	text, ok := strings.CutPrefix(text, p.parts[0])
	for i := 1; ok && i < last; i++ {
		_, text, ok = strings.Cut(text, p.parts[i])
	}
	return ok && strings.HasSuffix(text, p.parts[last])
}

// hasPrefixFold and hasSuffixFold count characters, because the two cases of a letter can differ in length.

func hasPrefixFold(text, prefix string) bool {
	end := 0
	for range prefix {
		_, size := utf8.DecodeRuneInString(text[end:])
		end += size
	}
	return strings.EqualFold(text[:end], prefix)
}

func hasSuffixFold(text, suffix string) bool {
	start := len(text)
	for range suffix {
		_, size := utf8.DecodeLastRuneInString(text[:start])
		start -= size
	}
	return strings.EqualFold(text[start:], suffix)
}

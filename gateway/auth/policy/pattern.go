package policy

import (
	"slices"
	"strings"
)

// These bytes replace * and ? in a compiled pattern. They never occur in UTF-8, so a * or ? in a policy variable's
// value is not mistaken for a wildcard.
const anyText, anyByte = "\xff", "\xfe"

// arnColons is the number of colons that separate the fields of an ARN. The last field may have more.
const arnColons = 5

// pattern is a text that may have wildcards and variables.
type pattern struct {
	text      string
	variables bool // text has variables to expand
}

func newPattern(text string, wildcards, variables bool) pattern {
	if wildcards {
		text = strings.ReplaceAll(strings.ReplaceAll(text, "*", anyText), "?", anyByte)
	}
	return pattern{text, variables && strings.Contains(text, "${")}
}

func hasWildcard(text string) bool { return strings.ContainsAny(text, "*?") }

// split returns the text around the variables, and the text between the braces of each variable.
func (p pattern) split() (literals, variables []string) {
	rest := p.text
	for p.variables {
		before, variable, _ := strings.Cut(rest, "${")
		variable, after, found := strings.Cut(variable, "}")
		if !found {
			break
		}
		literals = append(literals, before)
		variables = append(variables, variable)
		rest = after
	}
	return append(literals, rest), variables
}

// keys returns the condition keys that the variables name.
func (p pattern) keys() (keys []string) {
	_, variables := p.split()
	for _, variable := range variables {
		key, _, _ := strings.Cut(withoutWildcards(variable), ",")
		if key != "*" && key != "?" && key != "$" {
			keys = append(keys, strings.TrimSpace(key))
		}
	}
	return keys
}

// withoutWildcards restores the characters that newPattern has replaced.
func withoutWildcards(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, anyText, "*"), anyByte, "?")
}

// spansFields reports whether a wildcard pattern has too few colons to match an ARN field by field, as in "arn:aws:*".
// It returns false for a lone "*", which matches every ARN, and for a leading variable, which may supply the missing
// fields.
func (p pattern) spansFields() bool {
	literals, _ := p.split()
	startsWithVariable := len(literals) > 1 && literals[0] == ""
	if p.text == anyText || startsWithVariable {
		return false
	}
	text := strings.Join(literals, "")
	return withoutWildcards(text) != text && strings.Count(text, ":") < arnColons
}

// matchARN matches each field of an ARN separately.
func (p pattern) matchARN(s string, r *Request) bool {
	text, ok := p.expand(r)
	if !ok || text == anyText {
		return ok
	}
	for range arnColons {
		want, restOfText, wantsMore := strings.Cut(text, ":")
		field, restOfARN, hasMore := strings.Cut(s, ":")
		if wantsMore != hasMore || !(pattern{text: want}).match(field, r) {
			return false
		}
		text = restOfText
		s = restOfARN
	}
	return pattern{text: text}.match(s, r)
}

// expand replaces ${key} and ${key, 'default'}, and the escapes ${*}, ${?} and ${$}. It returns false
// if a key is absent and has no default. Such a pattern matches nothing.
func (p pattern) expand(r *Request) (string, bool) {
	if !p.variables {
		return p.text, true
	}
	var out strings.Builder
	for rest := p.text; ; {
		before, variable, _ := strings.Cut(rest, "${")
		variable, after, found := strings.Cut(variable, "}")
		if !found {
			return out.String() + rest, true
		}
		key, value, hasDefault := strings.Cut(withoutWildcards(variable), ",")
		spelling := strings.TrimSpace(key)
		switch values := r.values(strings.ToLower(spelling), spelling, nil); {
		case key == "*" || key == "?" || key == "$":
			value = key
		case len(values) == 1 && len(values[0]) <= maxValueBytes:
			value = strings.ToValidUTF8(values[0], "?")
		case hasDefault:
			value = strings.Trim(strings.TrimSpace(value), "'")
		default:
			return "", false
		}
		out.WriteString(before + value)
		rest = after
	}
}

// match takes the first occurrence of each part between two asterisks, and never backtracks. Its running time
// therefore does not grow with the number of asterisks.
func (p pattern) match(s string, r *Request) bool {
	text, ok := p.expand(r)
	part, text, more := strings.Cut(text, anyText)
	if !ok || !startsWith(s, part) {
		return false
	}
	s = s[len(part):]
	if !more {
		return s == ""
	}
	for {
		part, text, more = strings.Cut(text, anyText)
		if !more {
			return len(s) >= len(part) && startsWith(s[len(s)-len(part):], part)
		}
		for ; !startsWith(s, part); s = s[1:] {
			if len(s) <= len(part) {
				return false
			}
		}
		s = s[len(part):]
	}
}

// startsWith reports whether s begins with a part of a pattern that has no asterisk.
func startsWith(s, part string) bool {
	for {
		literal, rest, more := strings.Cut(part, anyByte)
		if ok := len(s) >= len(part) && strings.HasPrefix(s, literal); !ok || !more {
			return ok
		}
		s = s[len(literal)+1:]
		part = rest
	}
}

// patterns matches what any of its elements matches.
type patterns []pattern

func (ps patterns) match(s string, r *Request) bool {
	return slices.ContainsFunc(ps, func(p pattern) bool { return p.match(s, r) })
}

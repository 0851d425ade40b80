package migrate

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// maxDepth bounds the nesting of a HOCON file.
const maxDepth = 64

// object is a HOCON object. Its values are strings, objects, or nil for a list.
type object map[string]any

// text returns a string value, or "" if the key has none.
func (o object) text(key string) string {
	s, _ := o[key].(string)
	return s
}

// flatten copies the strings of o and its descendants into out, with dots in their keys.
func (o object) flatten(prefix string, out map[string]string) {
	for key, value := range o {
		if inner, ok := value.(object); ok {
			inner.flatten(prefix+key+".", out)
		} else {
			out[prefix+key] = o.text(key)
		}
	}
}

// child returns the object at a key. It replaces any other value there, as HOCON does.
func (o object) child(key string) object {
	inner, ok := o[key].(object)
	if !ok {
		inner = object{}
		o[key] = inner
	}
	return inner
}

// hoconParser reads the part of HOCON that ElasticMQ files use: objects, dotted keys, comments, and
// quoted and unquoted values. Lists are skipped, and includes are returned but not followed.
// Substitutions are not resolved: ${?NAME} counts as unset, and ${NAME} stays in the value.
type hoconParser struct {
	file, rest string
	includes   []string
	optional   *regexp.Regexp
	quoted     *regexp.Regexp
}

func parseHOCON(text string) (root object, includes []string, err error) {
	p := &hoconParser{
		file: text, rest: text,
		optional: regexp.MustCompile(`^\$\{\?[^}]*\}$`), quoted: regexp.MustCompile(`^"(?:[^"\\\n]|\\.)*"`),
	}
	root = object{}
	p.skipBlank()
	if err := p.members(root, p.take("{"), 0); err != nil {
		return nil, nil, err
	}
	return root, p.includes, nil
}

func (p *hoconParser) errorf(format string, args ...any) error {
	line := 1 + strings.Count(p.file[:len(p.file)-len(p.rest)], "\n")
	return fmt.Errorf("line %d: %s", line, fmt.Sprintf(format, args...))
}

func (p *hoconParser) take(prefix string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, prefix)
	return found
}

func (p *hoconParser) atComment() bool {
	return strings.HasPrefix(p.rest, "#") || strings.HasPrefix(p.rest, "//")
}

// skipBlank skips white space, commas and comments.
func (p *hoconParser) skipBlank() {
	for {
		p.rest = strings.TrimLeftFunc(p.rest, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
		if !p.atComment() {
			return
		}
		_, p.rest, _ = strings.Cut(p.rest, "\n")
	}
}

// members reads keys and values into o, up to the closing brace or the end of the file.
func (p *hoconParser) members(o object, braced bool, depth int) error {
	for {
		p.skipBlank()
		switch {
		case p.rest == "" && braced:
			return p.errorf("a closing } is missing")
		case p.rest == "", braced && p.take("}"):
			return nil
		case p.take("include "):
			include, err := p.text("\n}")
			if err != nil {
				return err
			}
			p.includes = append(p.includes, include)
		default:
			if err := p.member(o, depth); err != nil {
				return err
			}
		}
	}
}

func (p *hoconParser) member(o object, depth int) error {
	if depth > maxDepth {
		return p.errorf("sections are nested more than %d deep", maxDepth)
	}
	key, err := p.text(".{}[=:,\n")
	if err != nil {
		return err
	}
	if p.take(".") {
		return p.member(o.child(key), depth+1)
	}
	p.skipBlank()
	if key == "" || !p.take("=") && !p.take(":") && !strings.HasPrefix(p.rest, "{") {
		return p.errorf("expected a key followed by =, : or {")
	}
	p.skipBlank()
	switch {
	case p.take("{"):
		return p.members(o.child(key), true, depth+1)
	case strings.HasPrefix(p.rest, "["):
		o[key] = nil
		return p.skipList()
	}
	value, err := p.text(",}\n")
	if value == "null" {
		delete(o, key)
	} else if !p.optional.MatchString(value) {
		o[key] = value
	}
	return err
}

func (p *hoconParser) skipList() error {
	for open := 0; ; {
		if p.take("[") {
			open++
		} else if p.take("]") {
			if open--; open == 0 {
				return nil
			}
		} else if p.rest == "" {
			return p.errorf("a closing ] is missing")
		} else if _, err := p.text("[]\n"); err != nil {
			return err
		}
		p.skipBlank()
	}
}

// text reads quoted and unquoted text up to a comment or one of the stop characters.
func (p *hoconParser) text(stop string) (string, error) {
	var b strings.Builder
	for p.rest != "" && !p.atComment() && !strings.Contains(stop, p.rest[:1]) {
		piece := p.rest[:1]
		switch {
		case piece == `"`:
			piece = p.quoted.FindString(p.rest)
			var s string
			if strings.HasPrefix(p.rest, `"""`) || json.Unmarshal([]byte(piece), &s) != nil {
				return "", p.errorf("expected a string in double quotes that ends on the same line")
			}
			b.WriteString(s)
		case strings.HasPrefix(p.rest, "${"):
			end := strings.IndexAny(p.rest, "}\n")
			if end < 0 || p.rest[end] != '}' {
				return "", p.errorf("a substitution is not closed")
			}
			piece = p.rest[:end+1]
			b.WriteString(piece)
		default:
			b.WriteString(piece)
		}
		p.rest = p.rest[len(piece):]
	}
	return strings.TrimSpace(b.String()), nil
}

package migrate

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

const (
	// maxDepth bounds the nesting of a HOCON file.
	maxDepth = 64
	// passes is how often a file is parsed. Each pass takes its substitutions from the result of the
	// one before, so the first resolves none, and each further pass resolves one more level.
	passes = 6
)

// object is a HOCON object. Its values are strings, objects, or nil for a list.
type object map[string]any

// text returns a string value, or "" if the key has none.
func (o object) text(key string) string {
	s, _ := o[key].(string)
	return s
}

// section returns an object value, or nil if the key has none.
func (o object) section(key string) object {
	inner, _ := o[key].(object)
	return inner
}

// keysExcept returns the other keys of o in order.
func (o object) keysExcept(known ...string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o)), func(key string) bool { return slices.Contains(known, key) })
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

// hoconParser reads HOCON. Lists are skipped. Includes and environment variables get a note, because
// they belong to the server's machine: ${?NAME} counts as unset, and ${NAME} stays in the value.
type hoconParser struct {
	file, rest string
	previous   object // the result of the previous pass
	copied     int    // roughly the bytes that substitutions have copied
	notes      []string

	reference, pathKey, quoted *regexp.Regexp
}

func parseHOCON(text string) (root object, notes []string, err error) {
	// HOCON counts U+FEFF as white space. ElasticMQ replaces invalid UTF-8, such as that of a comment in Latin-1.
	text = strings.NewReplacer("\ufeff", " ", "\r\n", "\n", "\r", "\n").Replace(strings.ToValidUTF8(text, "\ufffd"))

	p := &hoconParser{
		file:      text,
		reference: regexp.MustCompile(`^\$\{(\??)([^}\n]*)\}`),
		pathKey:   regexp.MustCompile(`"[^"]*"|[^."\s]+`),
		quoted:    regexp.MustCompile(`^(?:"""(?s:.*?)"{3,}|"(?:[^"\\\n]|\\.)*")`),
	}
	for range passes {
		p.rest = text
		p.previous = root
		p.copied = 0
		p.notes = nil
		root = object{}
		p.skipBlank()
		if err := p.members(root, p.take("{"), nil); err != nil {
			return nil, nil, err
		}

		p.skipBlank()
		if p.rest != "" {
			return nil, nil, p.errorf("expected the end of the file after the closing }")
		}
	}
	if !reflect.DeepEqual(root, p.previous) {
		p.notes = append(p.notes, "a substitution extends the text of its own key, or is nested too deep, and its value is wrong; write it out")
	}
	slices.Sort(p.notes)
	return root, slices.Compact(p.notes), nil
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

// members reads keys and values into o, which is at a path, up to the closing brace or the end of the file.
func (p *hoconParser) members(o object, braced bool, path []string) error {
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
			if !strings.Contains(include, "application.conf") && !strings.Contains(include, "reference.conf") {
				p.notes = append(p.notes, fmt.Sprintf("include %q is not read; copy its contents into the file", include))
			}
		default:
			if err := p.member(o, path); err != nil {
				return err
			}
		}
	}
}

func (p *hoconParser) member(o object, path []string) error {
	if len(path) > maxDepth {
		return p.errorf("sections are nested more than %d deep", maxDepth)
	}
	key, err := p.text(".{}[+=:,\n")
	if err != nil {
		return err
	}
	path = append(path, key)
	if p.take(".") {
		return p.member(o.child(key), path)
	}
	p.skipBlank()
	if key == "" || !p.takeSeparator() {
		return p.errorf("expected a key followed by =, : or {")
	}
	p.skipBlank()
	// The parts of a value follow each other on one line, as in ${defaults} { delay = 1s }.
	for {
		if err := p.value(o, path); err != nil {
			return err
		}
		p.rest = strings.TrimLeft(p.rest, " \t")
		if p.rest == "" || !strings.Contains("{[$", p.rest[:1]) {
			return nil
		}
	}
}

// takeSeparator consumes the separator of a key and its value, and reports whether a value can follow.
// An object needs no separator.
func (p *hoconParser) takeSeparator() bool {
	if p.take("=") || p.take(":") || p.take("+=") {
		return true
	}
	return strings.HasPrefix(p.rest, "{")
}

// value reads one part of the value of the last key of path into o.
func (p *hoconParser) value(o object, path []string) error {
	key := path[len(path)-1]
	start := p.rest
	reference, target := p.lookup()
	if section, ok := target.(object); ok {
		p.take(reference[0])
		if reference[2] == strings.Join(path, ".") {
			return nil // a key that refers to itself keeps its value so far
		}
		return p.merge(o.child(key), section, len(path))
	}
	switch {
	case p.take("{"):
		return p.members(o.child(key), true, path)
	case strings.HasPrefix(p.rest, "["):
		o[key] = nil
		return p.skipList()
	}
	value, err := p.text(",{}[\n")
	switch {
	case value == "null" && start[0] != '"':
		delete(o, key)
	case value != "" || reference == nil || target != nil: // an unset ${?NAME} changes nothing
		o[key] = value
	}
	return err
}

// lookup returns the match of the substitution that comes next, if any, and the value that it names.
func (p *hoconParser) lookup() (reference []string, target any) {
	if reference = p.reference.FindStringSubmatch(p.rest); reference == nil {
		return nil, nil
	}
	target = p.previous
	for _, key := range p.pathKey.FindAllString(reference[2], -1) {
		parent, _ := target.(object)
		target = parent[strings.Trim(key, `"`)]
	}
	return reference, target
}

// merge copies an object into another one, which is depth sections deep.
func (p *hoconParser) merge(into, from object, depth int) error {
	for key, value := range from {
		if err := p.count(64, depth); err != nil {
			return err
		}
		if inner, ok := value.(object); !ok {
			into[key] = value
		} else if err := p.merge(into.child(key), inner, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// count bounds what substitutions copy, which can grow exponentially.
func (p *hoconParser) count(bytes, depth int) error {
	p.copied += bytes
	if p.copied > maxFileBytes || depth > maxDepth {
		return p.errorf("the substitutions make the file too large")
	}
	return nil
}

func (p *hoconParser) skipList() error {
	for open := 0; ; {
		if p.take("[") {
			open++
		} else if p.take("]") {
			open--
			if open == 0 {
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
			if strings.HasPrefix(piece, `"""`) {
				s = piece[3 : len(piece)-3]
			} else if json.Unmarshal([]byte(piece), &s) != nil {
				return "", p.errorf("expected a string in double quotes that ends on the same line")
			}
			b.WriteString(s)
		case strings.HasPrefix(p.rest, "${"):
			reference, target := p.lookup()
			if reference == nil {
				return "", p.errorf("a substitution is not closed")
			}
			piece = reference[0]
			s, ok := target.(string)
			if !ok {
				p.notes = append(p.notes, fmt.Sprintf("%q is not resolved: the file has no such text, and environment variables are not read", piece))
				if reference[1] == "" {
					s = piece
				}
			}
			if err := p.count(len(s), 0); err != nil {
				return "", err
			}
			b.WriteString(s)
		default:
			b.WriteString(piece)
		}
		p.rest = p.rest[len(piece):]
	}
	return strings.TrimSpace(b.String()), nil
}

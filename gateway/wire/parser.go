package wire

import (
	"encoding/base64"
	"math"
	"strconv"

	"sqsgate/gateway/api"
)

// maxDepth bounds the nesting of a request, unknown members included.
const maxDepth = 1000

// parser reads one JSON document in a single pass. Strings are unescaped in place, so
// nothing can be read twice. Member names are case-sensitive, the last of duplicate
// members wins, and null is the same as absent.
type parser struct {
	buf   []byte
	pos   int
	depth int
}

// document reads the object that is the whole of a request. The function member is called with each name and must
// consume the value. An empty body is an empty object.
func (p *parser) document(member func(name []byte) error) error {
	p.space()
	if p.pos == len(p.buf) {
		return nil
	}
	if p.buf[p.pos] != '{' {
		return p.mismatch("a structure")
	}
	if _, err := p.object(member); err != nil {
		return err
	}
	p.space()
	if p.pos != len(p.buf) {
		return p.malformed()
	}
	return nil
}

// object reads an object. It returns false for null.
func (p *parser) object(member func(name []byte) error) (bool, error) {
	if ok, err := p.open('{', "a structure or map"); !ok {
		return false, err
	}
	for n := 0; ; n++ {
		p.space()
		switch {
		case p.next('}'):
			p.depth--
			return true, nil
		case n > 0 && !p.next(','):
			return false, p.malformed()
		case n == maxMembers:
			return false, tooMany()
		}
		p.space()
		if p.pos >= len(p.buf) || p.buf[p.pos] != '"' {
			return false, p.malformed()
		}
		name, err := p.quoted()
		if err != nil {
			return false, err
		}
		p.space()
		if !p.next(':') {
			return false, p.malformed()
		}
		if err := member(name); err != nil {
			return false, err
		}
	}
}

// array reads an array, or null. The function item must consume one value.
func (p *parser) array(item func() error) error {
	if ok, err := p.open('[', "a list"); !ok {
		return err
	}
	p.space()
	if p.next(']') {
		p.depth--
		return nil
	}
	for {
		if err := item(); err != nil {
			return err
		}
		p.space()
		if p.next(']') {
			p.depth--
			return nil
		}
		if !p.next(',') {
			return p.malformed()
		}
	}
}

// tooMany returns the error for a list or map above maxMembers. The limit bounds memory, because a list of one-letter
// strings takes five times as much space once decoded.
func tooMany() error {
	return serialization("A list or structure of the request has more than %d members.", maxMembers)
}

// open consumes the start of an object or array. For null it returns false and no error.
func (p *parser) open(start byte, want string) (bool, error) {
	p.space()
	if p.null() {
		return false, nil
	}
	if !p.next(start) {
		return false, p.mismatch(want)
	}
	p.depth++
	if p.depth > maxDepth {
		return false, serialization("The request is nested too deeply.")
	}
	return true, nil
}

// bytes reads a string, or nil for null. The result refers to the request buffer.
func (p *parser) bytes(to *[]byte) error {
	p.space()
	if p.null() {
		*to = nil
		return nil
	}
	if p.pos >= len(p.buf) || p.buf[p.pos] != '"' {
		return p.mismatch("String")
	}
	b, err := p.quoted()
	*to = b
	return err
}

func (p *parser) string(to *string) error {
	var b []byte
	err := p.bytes(&b)
	*to = string(b)
	return err
}

func (p *parser) text(to *api.Text) error {
	var b []byte
	err := p.bytes(&b)
	*to = api.Text{Value: string(b), Set: b != nil}
	return err
}

func (p *parser) blob(to *[]byte) error {
	var b []byte
	if err := p.bytes(&b); err != nil {
		return err
	}
	if b == nil {
		*to = nil
		return nil
	}
	decoded, err := base64.StdEncoding.AppendDecode(make([]byte, 0, len(b)*3/4), b)
	if err != nil {
		return serialization("A binary value is not valid base64.")
	}
	*to = decoded
	return nil
}

func (p *parser) int(to *api.Int) error {
	p.space()
	*to = api.Int{}
	if p.null() {
		return nil
	}
	start := p.pos
	if p.pos >= len(p.buf) || !beginsNumber(p.buf[p.pos]) {
		return p.mismatch("Integer")
	}
	if err := p.number(); err != nil {
		return err
	}
	n, ok := wholeNumber(string(p.buf[start:p.pos]))
	if !ok {
		return serialization("NUMBER_VALUE cannot be converted to Integer")
	}
	*to = api.Int{Value: n, Set: true}
	return nil
}

// wholeNumber parses a JSON number without a fraction. As at AWS, it may be written like 2.0.
func wholeNumber(text string) (int64, bool) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, true
	}
	f, err := strconv.ParseFloat(text, 64)
	return int64(f), err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53
}

func (p *parser) strings(to *[]string) error {
	*to = nil
	n := 0
	return p.array(func() error {
		n++
		if n > maxMembers {
			return tooMany()
		}
		var b []byte
		if err := p.bytes(&b); err != nil {
			return err
		}
		if b != nil {
			*to = append(*to, string(b))
		}
		return nil
	})
}

func (p *parser) stringMap(to *map[string]string) error {
	m := map[string]string{}
	present, err := p.object(func(name []byte) error {
		key := string(name)
		var b []byte
		if err := p.bytes(&b); err != nil {
			return err
		}
		m[key] = string(b)
		if b == nil {
			delete(m, key)
		}
		return nil
	})
	*to = m
	if !present {
		*to = nil
	}
	return err
}

// skip reads and checks a value of any type.
func (p *parser) skip() error {
	p.space()
	if p.pos >= len(p.buf) {
		return p.malformed()
	}
	switch p.buf[p.pos] {
	case '{':
		_, err := p.object(func([]byte) error { return p.skip() })
		return err
	case '[':
		return p.array(p.skip)
	case '"':
		_, err := p.quoted()
		return err
	case 't':
		return p.literal("true")
	case 'f':
		return p.literal("false")
	case 'n':
		return p.literal("null")
	}
	return p.number()
}

func (p *parser) literal(word string) error {
	if len(p.buf)-p.pos < len(word) || string(p.buf[p.pos:p.pos+len(word)]) != word {
		return p.malformed()
	}
	p.pos += len(word)
	return nil
}

func (p *parser) null() bool {
	return p.pos < len(p.buf) && p.buf[p.pos] == 'n' && p.literal("null") == nil
}

func (p *parser) space() {
	for p.pos < len(p.buf) {
		switch p.buf[p.pos] {
		case ' ', '\t', '\n', '\r':
			p.pos++
		default:
			return
		}
	}
}

func (p *parser) next(c byte) bool {
	if p.pos < len(p.buf) && p.buf[p.pos] == c {
		p.pos++
		return true
	}
	return false
}

func (p *parser) digits() bool {
	start := p.pos
	for p.pos < len(p.buf) && p.buf[p.pos] >= '0' && p.buf[p.pos] <= '9' {
		p.pos++
	}
	return p.pos > start
}

func (p *parser) number() error {
	p.next('-')
	if !p.next('0') && !p.digits() {
		return p.malformed()
	}
	if p.next('.') && !p.digits() {
		return p.malformed()
	}
	if p.next('e') || p.next('E') {
		if !p.next('+') {
			p.next('-')
		}
		if !p.digits() {
			return p.malformed()
		}
	}
	return nil
}

func (p *parser) malformed() error {
	return serialization("The request is not valid JSON, at byte %d.", p.pos)
}

// mismatch returns the error for a value of the wrong type.
func (p *parser) mismatch(want string) error {
	if p.pos >= len(p.buf) {
		return p.malformed()
	}
	have := ""
	switch c := p.buf[p.pos]; {
	case c == '"':
		have = "STRING_VALUE"
	case c == '{':
		return serialization("Start of structure or map found where not expected.")
	case c == '[':
		return serialization("Start of list found where not expected.")
	case beginsNumber(c):
		have = "NUMBER_VALUE"
	case c == 't':
		have = "TRUE_VALUE"
	case c == 'f':
		have = "FALSE_VALUE"
	default:
		return p.malformed()
	}
	return serialization("%s cannot be converted to %s", have, want)
}

func beginsNumber(c byte) bool { return c == '-' || (c >= '0' && c <= '9') }

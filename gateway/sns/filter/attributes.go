package filter

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"sqsgate/codec"
)

// termState is what the attributes of a message have shown about a term.
type termState struct{ seen, met bool }

// matchAttributes builds no Document, because a message has few attributes, and they need little parsing.
func (p *Policy) matchAttributes(attributes []codec.Attribute) bool {
	states := make(termStates, len(p.terms))
	for i := range attributes {
		a := &attributes[i]
		if terms := p.termsOf(a.Name); len(terms) > 0 && !states.attribute(a, terms) {
			return false
		}
	}

	if slices.ContainsFunc(p.branches, states.meet) {
		return len(attributes) > 0
	}
	return false
}

// termsOf returns the terms that test an attribute.
func (p *Policy) termsOf(name string) []*term {
	from := 0
	for from < len(p.terms) && !p.terms[from].names(name) {
		from++
	}
	to := from
	for to < len(p.terms) && p.terms[to].names(name) {
		to++
	}
	return p.terms[from:to]
}

func (t *term) names(attribute string) bool { return t.path[:len(t.path)-1] == attribute }

// termStates is indexed by term.index.
type termStates []termState

func (s termStates) meet(b branch) bool {
	for _, t := range b {
		if state := s[t.index]; !state.met && (state.seen || !t.absent) {
			return false
		}
	}
	return true
}

// attribute tests an attribute. It returns false if its value is not valid for its type; AWS filters such a message out.
func (s termStates) attribute(a *codec.Attribute, terms []*term) bool {
	switch {
	case a.Binary():
	case a.DataType == "String.Array":
		if !json.Valid(a.Value) {
			return false
		}
		s.array(&cursor{rest: a.Value}, terms)
	case strings.HasPrefix(a.DataType, "Number"):
		v, ok := numberScalar(string(a.Value))
		s.test(terms, v, true)
		return ok
	default:
		s.test(terms, stringScalar(string(a.Value)), true)
		if plain := unescape(a.Value); plain != nil {
			s.test(terms, stringScalar(string(plain)), false)
		}
	}
	return true
}

// array consumes one JSON value, and tests the scalars in its arrays.
func (s termStates) array(c *cursor, terms []*term) {
	switch c.peek() {
	case '[':
		for c.enter(); c.more(); {
			s.array(c, terms)
		}
	case '{':
		c.skip()
	default:
		s.test(terms, tokenScalar(c.token()), true)
	}
}

// test tests a value. anything-but applies only to the value as it was published.
func (s termStates) test(terms []*term, v scalar, asPublished bool) {
	for _, t := range terms {
		state := &s[t.index]
		state.seen = true
		for i := 0; i < len(t.conditions) && !state.met; i++ {
			c := &t.conditions[i]
			state.met = (asPublished || !c.negated) && c.match(v)
		}
	}
}

// unescape removes the backslashes that AWS wants in front of each quote and backslash of a filtered attribute. It returns
// nil if the text has no backslash.
func unescape(text []byte) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return nil
	}

	plain := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) && (text[i+1] == '\\' || text[i+1] == '"') {
			i++
		}
		plain = append(plain, text[i])
	}
	return plain
}

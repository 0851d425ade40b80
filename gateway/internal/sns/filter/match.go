package filter

import (
	"encoding/json"
	"sort"
	"strings"

	"sqsgate/codec"
)

// Match reports whether the policy accepts a message. A policy on the body accepts only JSON
// objects. A policy on attributes ignores Binary ones, and accepts no message without attributes.
func (p *Policy) Match(body []byte, attributes []codec.Attribute) bool {
	if p == nil {
		return true
	}
	m := matcher{states: make([]termState, p.terms)}
	all := candidates{fields: p.fields}
	if p.scope == Body {
		return m.object(body, all) && m.holds(&p.root)
	}
	for i := range attributes {
		if !m.attribute(&attributes[i], all.key(attributes[i].Name)) {
			return false
		}
	}
	return len(attributes) > 0 && m.holds(&p.root)
}

type termState struct {
	met      bool
	lastSeen int32 // matcher.values when the term's field was last seen; 0 = never
}

// matcher tests the values of one message against the terms of a policy.
type matcher struct {
	states []termState // by the term's index
	values int32       // how many values have been tested
}

func (m *matcher) holds(e *expression) bool {
	if e.term != nil {
		state := m.states[e.term.index]
		return state.met || (state.lastSeen == 0 && e.term.absent)
	}
	for i := range e.operands {
		if m.holds(&e.operands[i]) == e.or {
			return e.or
		}
	}
	return !e.or
}

func (m *matcher) test(terms []*term, v scalar) {
	m.values++
	for _, t := range terms {
		state := &m.states[t.index]
		state.lastSeen = m.values
		for i := 0; i < len(t.conditions) && !state.met; i++ {
			state.met = t.conditions[i].match(v)
		}
	}
}

// attribute tests an attribute. It returns false if the policy uses the attribute and its value is
// not valid for its type; AWS filters such a message out.
func (m *matcher) attribute(a *codec.Attribute, at candidates) bool {
	terms := at.terms()
	switch {
	case terms == nil || a.Binary():
	case a.DataType == "String.Array":
		if !json.Valid(a.Value) {
			return false
		}
		m.value(&cursor{rest: a.Value}, at)
	case strings.HasPrefix(a.DataType, "Number"):
		v, ok := numberScalar(string(a.Value))
		if !ok {
			return false
		}
		m.test(terms, v)
	default:
		m.test(terms, stringScalar(string(a.Value)))
	}
	return true
}

// object compares the values in a message body with the given fields of the filter policy. It returns false if the body
// is not a JSON object.
func (m *matcher) object(body []byte, at candidates) bool {
	c := cursor{rest: body}
	if !json.Valid(body) || c.peek() != '{' {
		return false
	}
	m.value(&c, at)
	return true
}

// value consumes one JSON value. json.Valid has limited the depth of the recursion.
func (m *matcher) value(c *cursor, at candidates) {
	switch c.peek() {
	case '{':
		for c.enter(); c.more(); {
			key := c.token()
			below := at
			if len(at.fields) > 0 {
				below = at.key(unquote(key))
			}
			m.value(c, below)
		}
	case '[':
		for c.enter(); c.more(); {
			isObject := c.peek() == '{'
			before := m.values
			m.value(c, at)
			if isObject {
				m.testAbsence(at, before)
			}
		}
	default:
		if token, terms := c.token(), at.terms(); terms != nil {
			m.test(terms, tokenScalar(token))
		}
	}
}

// testAbsence is called after reading an object inside an array. It marks {"exists": false} as met for the fields that
// the object lacks. valuesAtStart is what m.values was at the start of the object.
func (m *matcher) testAbsence(at candidates, valuesAtStart int32) {
	for _, f := range at.fields {
		if len(f.path) == at.depth {
			continue // the field is the array itself
		}
		for _, t := range f.terms {
			if state := &m.states[t.index]; t.absent && state.lastSeen <= valuesAtStart {
				state.met = true
			}
		}
	}
}

// candidates are the policy's fields whose paths start with the JSON path that is being read.
type candidates struct {
	fields []field
	depth  int // the length of the path that the fields share
}

// key narrows the candidates to those under a JSON key. Its cost does not depend on the length of the path so far.
func (c candidates) key(name string) candidates { return c.narrow(name).narrow(".") }

func (c candidates) narrow(text string) candidates {
	from := sort.Search(len(c.fields), func(i int) bool { return c.fields[i].path[c.depth:] >= text })
	rest := c.fields[from:]
	n := sort.Search(len(rest), func(i int) bool { return !strings.HasPrefix(rest[i].path[c.depth:], text) })
	return candidates{fields: rest[:n], depth: c.depth + len(text)}
}

// terms returns the policy's tests for exactly the current JSON path.
func (c candidates) terms() []*term {
	if len(c.fields) == 0 || len(c.fields[0].path) != c.depth {
		return nil
	}
	return c.fields[0].terms
}

package filter

import (
	"iter"
	"math/bits"
	"slices"
	"sort"

	"sqsgate/codec"
)

// Match reports whether the policy accepts a message. A policy on the body accepts only JSON
// objects. A policy on attributes ignores Binary ones, and accepts no message without attributes.
// A body that has too many values to examine is accepted, because a rejection would lose it.
func (p *Policy) Match(body []byte, attributes []codec.Attribute) bool {
	if p == nil {
		return true
	}
	if p.scope != Body {
		return p.matchAttributes(attributes)
	}
	d := p.fields.Read(body)
	return d == nil || d.Match(p)
}

// Selects is Match for a search with a policy on the body. It rejects a body that has too many values to examine,
// because an operator may delete what a search finds.
func (p *Policy) Selects(body []byte) bool {
	if p == nil {
		return true
	}
	d := p.fields.Read(body)
	return d != nil && d.Match(p)
}

// Covers reports whether p is a policy on the body whose fields were all read.
func (d *Document) Covers(p *Policy) bool {
	if p == nil || p.scope != Body {
		return false
	}
	for _, t := range p.terms {
		if _, ok := d.fields.find(t); !ok {
			return false
		}
	}
	return true
}

// Match reports whether a policy accepts the message. The document must cover the policy.
func (d *Document) Match(p *Policy) bool {
	if d.invalid {
		return false
	}
	return slices.ContainsFunc(p.branches, d.meets)
}

func (d *Document) meets(b branch) bool {
	inArrays := make(branch, 0, maxKeys) // the terms that were met by an object of an array
	for _, t := range b {
		at, met := d.firstMatch(t)
		if !met {
			return false
		}
		if at != top {
			inArrays = append(inArrays, t)
		}
	}
	return len(inArrays) < 2 || d.meetsTogether(inArrays)
}

// firstMatch returns a node that meets a term.
func (d *Document) firstMatch(t *term) (at int32, met bool) {
	if t.absent && d.lacks(t) {
		return top, true
	}
	for at := range d.matches(t) {
		return at, true
	}
	return 0, false
}

// lacks reports whether the message, or an object of an array, lacks a term's field.
func (d *Document) lacks(t *term) bool {
	field, _ := d.fields.find(t)
	i, complete := d.findComplete(field)
	return !complete || d.complete[i].lastSeen == 0
}

// matches yields the node of each value that meets a term.
func (d *Document) matches(t *term) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		field, _ := d.fields.find(t)
		all := between(d.values, func(v *value) int { return int(v.field() - field) })

		for i := range t.conditions {
			c := &t.conditions[i]
			values := all
			if d.fields.list[field].sorted {
				values = between(all, func(v *value) int { return c.locate(v.unpack(d.texts)) })
			}
			for j := range values {
				v := &values[j]
				if c.match(v.unpack(d.texts)) && !yield(v.node) {
					return
				}
			}
		}
	}
}

// between returns the values for which locate returns zero. Its sign must not decrease along the values.
func between(values []value, locate func(*value) int) []value {
	values = values[sort.Search(len(values), func(i int) bool { return locate(&values[i]) >= 0 }):]
	return values[:sort.Search(len(values), func(i int) bool { return locate(&values[i]) > 0 })]
}

// meetsTogether reports whether the terms can be met with at most one object of each array.
func (d *Document) meetsTogether(terms branch) bool {
	all := make([]choices, 1+len(d.nodes))
	of := func(node int32) *choices { return &all[node-top] }

	for i, t := range terms {
		for at := range d.matches(t) {
			*of(at) = of(at).and(1 << (1 << i))
		}
	}

	for i := int32(len(d.nodes)) - 1; i > top; i-- {
		n := d.nodes[i]
		parent := of(n.parent)
		if n.array {
			*parent = parent.and(*of(i))
		} else {
			*parent |= *of(i) // only one object of the array may be used
		}
	}

	everyTerm := 1<<len(terms) - 1
	return *of(top)&(1<<everyTerm) != 0
}

// choices lists the sets of terms that a node can meet at once. A set is a bit mask of up to maxKeys terms, and is
// listed if the bit at that position is set.
type choices uint32

const _ choices = 1 << (1<<maxKeys - 1) // every set has a bit

// and returns the choices of two independent parts of a message.
func (c choices) and(other choices) choices {
	both := c | other
	for a := uint32(c); a != 0; a &= a - 1 {
		for b := uint32(other); b != 0; b &= b - 1 {
			both |= 1 << (bits.TrailingZeros32(a) | bits.TrailingZeros32(b))
		}
	}
	return both
}

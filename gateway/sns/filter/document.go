package filter

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"sync"
)

// maxEntries bounds the values and the nodes of a Document, and with that its memory. Each takes at least two bytes of
// JSON, so only a body of over 1 MiB can have more.
const maxEntries = 1 << 19

// Document holds the values that one body has in a set of fields. It does not refer to the message's memory.
type Document struct {
	fields  *Fields
	invalid bool    // no policy matches the message
	values  []value // sorted by field
	nodes   []node  // each after its parent
	// complete lists the fields of Fields.absent that no object of an array lacks, in order.
	complete []presence
	texts    string // of all values
}

// reader builds a Document. Its buffers are reused, because growing them for each body would leave several times the
// document's size as garbage.
type reader struct {
	Document
	texts      []byte
	overflowed bool // the message has more than maxEntries
}

var readers = sync.Pool{New: func() any { return new(reader) }} //nolint:gochecknoglobals // all policies share the buffers

// node is an array, or an object in an array. An array within an array counts as part of the outer one.
type node struct {
	parent int32
	array  bool
}

// top stands for the message itself where the index of a node is expected.
const top = -1

// presence tracks a field that is tested with {"exists": false}.
type presence struct {
	field    int32
	lastSeen int32 // the number of values when the field was last seen
}

// Read parses a body, and keeps its values in the fields. It returns nil if they are too many.
func (f *Fields) Read(body []byte) *Document {
	c := cursor{rest: body}
	if !json.Valid(body) || c.peek() != '{' {
		return &Document{fields: f, invalid: true}
	}

	r, _ := readers.Get().(*reader)
	defer readers.Put(r)
	*r = reader{
		fields: f, values: r.values[:0], nodes: r.nodes[:0], complete: r.complete[:0],
		texts: r.texts[:0],
	}
	for _, field := range f.absent {
		r.complete = append(r.complete, presence{field: field})
	}
	r.readObject(&c, candidates{fields: f.list}, top)
	if r.overflowed {
		return nil
	}

	d := &Document{fields: f, values: slices.Clone(r.values), nodes: slices.Clone(r.nodes), complete: slices.Clone(r.complete), texts: string(r.texts)}
	d.sort()
	return d
}

// Bytes returns the document's approximate size in memory.
func (d *Document) Bytes() int {
	return 128 + valueBytes*cap(d.values) + 8*(cap(d.nodes)+cap(d.complete)) + len(d.texts)
}

// Weight returns the size of the smallest JSON text with as many values and characters. The time of a match is linear
// in it.
func (d *Document) Weight() int { return 2*(len(d.values)+len(d.nodes)) + len(d.texts) }

func (d *Document) sort() {
	fields := d.fields.list
	slices.SortFunc(d.values, func(a, b value) int {
		if a.field() != b.field() || !fields[a.field()].sorted {
			return int(a.field() - b.field())
		}
		return a.unpack(d.texts).compare(b.unpack(d.texts))
	})
}

func (r *reader) add(s scalar, field, node int32) {
	var v value
	v, r.texts = pack(s, field, node, r.texts)
	r.values = append(r.values, v)
	r.overflowed = r.overflowed || len(r.values)+len(r.nodes) > maxEntries
	if !r.fields.list[field].absent {
		return
	}
	if i, found := r.findComplete(field); found {
		r.complete[i].lastSeen = int32(len(r.values))
	}
}

func (d *Document) findComplete(field int32) (int, bool) {
	return slices.BinarySearchFunc(d.complete, field, func(p presence, field int32) int { return cmp.Compare(p.field, field) })
}

// readValue consumes one JSON value that lies within the node parent. json.Valid has limited the depth of the recursion.
func (r *reader) readValue(c *cursor, at candidates, parent int32) {
	switch first := c.peek(); {
	case len(at.fields) == 0 || r.overflowed:
		c.skip()
	case first == '{':
		r.readObject(c, at, parent)
	case first == '[':
		array := r.addNode(node{parent: parent, array: true})
		r.readArray(c, at, array)
		if len(r.nodes) == int(array)+1 { // none of its objects has a value
			r.nodes = r.nodes[:array]
		}
	case at.isField():
		r.add(tokenScalar(c.token()), at.first, parent)
	default:
		c.skip()
	}
}

func (r *reader) addNode(n node) int32 {
	r.nodes = append(r.nodes, n)
	return int32(len(r.nodes) - 1)
}

func (r *reader) readObject(c *cursor, at candidates, parent int32) {
	for c.enter(); c.more(); {
		var below candidates
		if key := c.token(); bytes.IndexByte(key, '\\') < 0 {
			below = at.key(string(key[1 : len(key)-1])) // unlike unquote, this does not allocate
		} else {
			below = at.key(unquote(key))
		}
		r.readValue(c, below, parent)
	}
}

func (r *reader) readArray(c *cursor, at candidates, array int32) {
	for c.enter(); c.more(); {
		switch c.peek() {
		case '[':
			r.readArray(c, at, array)
		case '{':
			before := len(r.values)
			object := r.addNode(node{parent: array})
			r.readObject(c, at, object)
			r.noteAbsence(at, int32(before))
			if len(r.values) == before {
				r.nodes = r.nodes[:object]
			}
		default:
			r.readValue(c, at, r.nodes[array].parent)
		}
	}
}

// noteAbsence is called after reading an object inside an array. It removes the fields that the object lacks from
// r.complete. valuesAtStart is the number of values at the start of the object.
func (r *reader) noteAbsence(at candidates, valuesAtStart int32) {
	if len(r.complete) == 0 {
		return
	}

	first := at.first
	if at.isField() { // that field is the array itself
		first++
	}
	from, _ := r.findComplete(first)
	to, _ := r.findComplete(at.first + int32(len(at.fields)))

	kept := slices.DeleteFunc(r.complete[from:to], func(p presence) bool { return p.lastSeen <= valuesAtStart })
	r.complete = slices.Delete(r.complete, from+len(kept), to)
}

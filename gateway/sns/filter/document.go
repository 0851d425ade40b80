package filter

import (
	"bytes"
	"cmp"
	"slices"
)

// maxEntries bounds the values and the nodes of a Document, and with that its memory. Each takes at least two bytes of
// JSON, so only a body of over 1 MiB can have more.
const maxEntries = 1 << 19

// Document holds the values that one body has in a set of fields. It does not refer to the message's memory.
type Document struct {
	fields     *Fields
	invalid    bool    // no policy matches the message
	overflowed bool    // the message has more than maxEntries
	values     []value // sorted by field
	nodes      []node  // each after its parent
	// complete lists the fields of Fields.absent that no object of an array lacks, in order.
	complete  []presence
	textBytes int
}

// value is a scalar of a message.
type value struct {
	scalar
	field int32
	node  int32 // the innermost object of an array that contains the value, or top
}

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
	d := &Document{fields: f}
	c := cursor{rest: body}
	if !valid(body) || c.peek() != '{' {
		d.invalid = true
		return d
	}

	d.complete = make([]presence, len(f.absent))
	for i, field := range f.absent {
		d.complete[i].field = field
	}
	d.readObject(&c, candidates{fields: f.list}, top)
	if d.overflowed {
		return nil
	}
	d.sort()
	return d
}

// Bytes returns the document's approximate size in memory.
func (d *Document) Bytes() int {
	return 128 + 40*cap(d.values) + 8*(cap(d.nodes)+cap(d.complete)) + d.textBytes
}

// Weight returns the size of the smallest JSON text with as many values and characters. The time of a match is linear
// in it.
func (d *Document) Weight() int { return 2*(len(d.values)+len(d.nodes)) + d.textBytes }

func (d *Document) sort() {
	fields := d.fields.list
	slices.SortFunc(d.values, func(a, b value) int {
		if a.field != b.field || !fields[a.field].sorted {
			return int(a.field - b.field)
		}
		return a.compare(b.scalar)
	})
}

func (d *Document) add(v value) {
	if len(d.values) == cap(d.values) { // append would grow a long slice in many small steps
		d.values = slices.Grow(d.values, 2*len(d.values))
	}
	d.values = append(d.values, v)
	d.textBytes += len(v.text)
	d.overflowed = d.overflowed || len(d.values)+len(d.nodes) > maxEntries
	if !d.fields.list[v.field].absent {
		return
	}
	if i, found := d.findComplete(v.field); found {
		d.complete[i].lastSeen = int32(len(d.values))
	}
}

func (d *Document) findComplete(field int32) (int, bool) {
	return slices.BinarySearchFunc(d.complete, field, func(p presence, field int32) int { return cmp.Compare(p.field, field) })
}

// readValue consumes one JSON value that lies within the node parent. maxDepth limits the recursion.
func (d *Document) readValue(c *cursor, at candidates, parent int32) {
	switch first := c.peek(); {
	case len(at.fields) == 0 || d.overflowed:
		c.skip()
	case first == '{':
		d.readObject(c, at, parent)
	case first == '[':
		array := d.addNode(node{parent: parent, array: true})
		d.readArray(c, at, array)
		if len(d.nodes) == int(array)+1 { // none of its objects has a value
			d.nodes = d.nodes[:array]
		}
	case at.isField():
		d.add(value{scalar: tokenScalar(c.token()), field: at.first, node: parent})
	default:
		c.skip()
	}
}

func (d *Document) addNode(n node) int32 {
	d.nodes = append(d.nodes, n)
	return int32(len(d.nodes) - 1)
}

func (d *Document) readObject(c *cursor, at candidates, parent int32) {
	for c.enter(); c.more(); {
		var below candidates
		if key := c.token(); bytes.IndexByte(key, '\\') < 0 {
			below = at.key(string(key[1 : len(key)-1])) // unlike unquote, this does not allocate
		} else {
			below = at.key(unquote(key))
		}
		d.readValue(c, below, parent)
	}
}

func (d *Document) readArray(c *cursor, at candidates, array int32) {
	for c.enter(); c.more(); {
		switch c.peek() {
		case '[':
			d.readArray(c, at, array)
		case '{':
			before := len(d.values)
			object := d.addNode(node{parent: array})
			d.readObject(c, at, object)
			d.noteAbsence(at, int32(before))
			if len(d.values) == before {
				d.nodes = d.nodes[:object]
			}
		default:
			d.readValue(c, at, d.nodes[array].parent)
		}
	}
}

// noteAbsence is called after reading an object inside an array. It removes the fields that the object lacks from
// d.complete. valuesAtStart is the number of values at the start of the object.
func (d *Document) noteAbsence(at candidates, valuesAtStart int32) {
	if len(d.complete) == 0 {
		return
	}

	first := at.first
	if at.isField() { // that field is the array itself
		first++
	}
	from, _ := d.findComplete(first)
	to, _ := d.findComplete(at.first + int32(len(at.fields)))

	kept := slices.DeleteFunc(d.complete[from:to], func(p presence) bool { return p.lastSeen <= valuesAtStart })
	d.complete = slices.Delete(d.complete, from+len(kept), to)
}

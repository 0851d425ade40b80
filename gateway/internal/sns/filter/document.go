package filter

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"sqsgate/codec"
)

// maxEntries bounds the values and the nodes of a Document, and with that its memory. Each takes at least two bytes of
// JSON, so only a body of over 1 MiB can have more.
const maxEntries = 1 << 19

// Document holds the values that one message has in a set of fields. It does not refer to the message's memory.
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
	// unescaped marks the second form of an attribute that has escapes. anything-but ignores it.
	unescaped bool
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
	if !json.Valid(body) || c.peek() != '{' {
		d.invalid = true
		return d
	}

	d.begin()
	d.readObject(&c, candidates{fields: f.list}, top)
	if d.overflowed {
		return nil
	}
	d.sort()
	return d
}

// Bytes returns the document's approximate size in memory.
func (d *Document) Bytes() int {
	return 128 + 48*cap(d.values) + 8*(cap(d.nodes)+cap(d.complete)) + d.textBytes
}

// Weight returns the size of the smallest JSON text with as many values and characters. The time of a match is linear
// in it.
func (d *Document) Weight() int { return 2*(len(d.values)+len(d.nodes)) + d.textBytes }

func (d *Document) begin() {
	d.complete = make([]presence, len(d.fields.absent))
	for i, f := range d.fields.absent {
		d.complete[i].field = f
	}
}

func (d *Document) sort() {
	fields := d.fields.list
	slices.SortFunc(d.values, func(a, b value) int {
		if a.field != b.field || !fields[a.field].sorted {
			return cmp.Compare(a.field, b.field)
		}
		return a.compare(b.scalar)
	})
}

// readAttributes keeps the values of the attributes that are fields. If one of them is not valid for its type, AWS
// filters the message out.
func (d *Document) readAttributes(attributes []codec.Attribute) {
	d.begin()
	d.invalid = len(attributes) == 0

	for i := range attributes {
		a := &attributes[i]
		at := candidates{fields: d.fields.list}.key(a.Name)
		switch {
		case !at.isField() || a.Binary():
		case a.DataType == "String.Array":
			if !json.Valid(a.Value) {
				d.invalid = true
				return
			}
			d.readValue(&cursor{rest: a.Value}, at, top)
		case strings.HasPrefix(a.DataType, "Number"):
			v, ok := numberScalar(string(a.Value))
			d.invalid = d.invalid || !ok
			d.add(value{scalar: v, field: at.first, node: top})
		default:
			d.add(value{scalar: stringScalar(string(a.Value)), field: at.first, node: top})
			if plain := unescape(a.Value); plain != nil {
				d.add(value{scalar: stringScalar(string(plain)), field: at.first, node: top, unescaped: true})
			}
		}
	}
	d.sort()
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

func (d *Document) add(v value) {
	d.values = append(d.values, v)
	d.textBytes += len(v.text)
	d.overflowed = d.overflowed || len(d.values)+len(d.nodes) > maxEntries
	if i, found := d.findComplete(v.field); found {
		d.complete[i].lastSeen = int32(len(d.values))
	}
}

func (d *Document) findComplete(field int32) (int, bool) {
	return slices.BinarySearchFunc(d.complete, field, func(p presence, field int32) int { return cmp.Compare(p.field, field) })
}

// readValue consumes one JSON value that lies within the node parent. json.Valid has limited the depth of the recursion.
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
	first := at.first
	if at.isField() { // that field is the array itself
		first++
	}
	from, _ := d.findComplete(first)
	to, _ := d.findComplete(at.first + int32(len(at.fields)))

	kept := slices.DeleteFunc(d.complete[from:to], func(p presence) bool { return p.lastSeen <= valuesAtStart })
	d.complete = slices.Delete(d.complete, from+len(kept), to)
}

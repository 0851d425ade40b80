package filter

import (
	"encoding/binary"
	"math"
)

// value is a scalar of a message. A long array has many, so it is small, and has no pointer for the collector to follow.
type value struct {
	// data holds the bits of a number. For a string or a long number, it holds two offsets in Document.texts instead.
	data uint64
	node int32 // the innermost object of an array that contains the value, or top
	tag  int32 // the index of the field, and in the lowest kindBits, the kind
}

const (
	kindBits = 3
	// longNumber is the kind of a value whose number keeps its digits. Its text begins with the bits of the number.
	longNumber  = scalarString + 1
	numberBytes = 8
	// valueBytes is the size of a value in memory.
	valueBytes = 16
)

func (v *value) field() int32 { return v.tag >> kindBits }

// pack returns the value of a scalar, and texts with the scalar's text appended.
func pack(s scalar, field, node int32, texts []byte) (value, []byte) {
	kind := s.kind
	data := math.Float64bits(s.number)
	start := len(texts)
	if kind == scalarNumber && s.text != "" {
		kind = longNumber
		texts = binary.LittleEndian.AppendUint64(texts, data)
	}
	if kind >= scalarString {
		texts = append(texts, s.text...)
		data = uint64(start)<<32 | uint64(len(texts))
	}
	return value{data: data, node: node, tag: field<<kindBits | int32(kind)}, texts
}

// unpack returns the scalar that pack was given.
func (v *value) unpack(texts string) scalar {
	kind := scalarKind(v.tag & (1<<kindBits - 1))
	if kind < scalarString {
		return scalar{kind: kind, number: math.Float64frombits(v.data)}
	}

	text := texts[v.data>>32 : uint32(v.data)]
	if kind == scalarString {
		return stringScalar(text)
	}
	bits := binary.LittleEndian.Uint64([]byte(text[:numberBytes]))
	return scalar{kind: scalarNumber, number: math.Float64frombits(bits), text: text[numberBytes:]}
}

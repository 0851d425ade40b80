package codec

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// Message attributes are stored in the protobuf format of YDB's own SQS endpoint:
//
//	message TMessageAttributes { repeated TMessageAttribute attributes = 1; }
//	message TMessageAttribute {
//	  string Name = 1; string DataType = 2; bytes StringValue = 3; bytes BinaryValue = 4;
//	}
const (
	fieldAttribute = 1

	fieldName        = 1
	fieldDataType    = 2
	fieldStringValue = 3
	fieldBinaryValue = 4
)

const (
	// maxAttributes limits the attributes accepted from other writers' records. SQS
	// itself allows ten.
	maxAttributes = 100
	// These two limits count characters, as SendMessage does.
	maxAttributeName = 256
	maxAttributeType = 256
)

var errBadAttributes = errors.New("invalid message attributes")

// Binary reports whether the value is raw bytes: data type Binary, with or
// without a label.
func (a *Attribute) Binary() bool { return dataTypeIs(a.DataType, "Binary") }

func dataTypeIs(dataType, base string) bool {
	rest, ok := strings.CutPrefix(dataType, base)
	return ok && (rest == "" || rest[0] == '.')
}

func attributeSize(a *Attribute) int {
	// Each of the three field tags takes one byte.
	return 3 + protowire.SizeBytes(len(a.Name)) + protowire.SizeBytes(len(a.DataType)) + protowire.SizeBytes(len(a.Value))
}

func attributesSize(list []Attribute) int {
	n := 0
	for i := range list {
		n += 1 + protowire.SizeBytes(attributeSize(&list[i]))
	}
	return n
}

func appendAttributes(b []byte, list []Attribute) []byte {
	for i := range list {
		a := &list[i]
		b = protowire.AppendTag(b, fieldAttribute, protowire.BytesType)
		b = protowire.AppendVarint(b, uint64(attributeSize(a)))
		b = protowire.AppendTag(b, fieldName, protowire.BytesType)
		b = protowire.AppendString(b, a.Name)
		b = protowire.AppendTag(b, fieldDataType, protowire.BytesType)
		b = protowire.AppendString(b, a.DataType)
		var value protowire.Number = fieldStringValue
		if a.Binary() {
			value = fieldBinaryValue
		}
		b = protowire.AppendTag(b, value, protowire.BytesType)
		b = protowire.AppendBytes(b, a.Value)
	}
	return b
}

// decodeAttributes parses what appendAttributes or YDB's own SQS endpoint wrote. Values
// alias b. Unknown fields are skipped. If any attribute is invalid in SQS, the whole list
// is rejected. The result can reuse spare, which is an earlier one or nil.
func decodeAttributes(b []byte, spare []Attribute) ([]Attribute, error) {
	var list []Attribute
	err := eachField(b, func(num int32, value []byte) error {
		if num != fieldAttribute {
			return nil
		}
		var knownName string
		if len(list) < len(spare) {
			knownName = spare[len(list)].Name
		}
		a, err := decodeAttribute(value, knownName)
		if err != nil {
			return err
		}
		if len(list) == maxAttributes {
			return errBadAttributes
		}
		for i := range list {
			if list[i].Name == a.Name {
				return errBadAttributes
			}
		}
		if list == nil {
			list = slices.Grow(spare[:0], 4)
		}
		list = append(list, a)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}

// decodeAttribute parses one attribute. knownName is a valid name that it may have, or empty.
func decodeAttribute(b []byte, knownName string) (Attribute, error) {
	var name, dataType, text, binary []byte
	err := eachField(b, func(num int32, value []byte) error {
		switch num {
		case fieldName:
			name = value
		case fieldDataType:
			dataType = value
		case fieldStringValue:
			text = value
		case fieldBinaryValue:
			binary = value
		}
		return nil
	})
	if err != nil {
		return Attribute{}, err
	}
	a := Attribute{Name: knownName, DataType: typeName(dataType)}
	if string(name) != knownName {
		a.Name = ""
		if validText(name, maxAttributeName) {
			a.Name = string(name)
		}
	}
	if a.Name == "" || !validText(dataType, maxAttributeType) {
		return Attribute{}, errBadAttributes
	}
	switch {
	case a.Binary():
		a.Value = binary
	case dataTypeIs(a.DataType, "String") || dataTypeIs(a.DataType, "Number"):
		if !ValidBody(text) {
			return Attribute{}, errBadAttributes
		}
		a.Value = text
	default:
		return Attribute{}, errBadAttributes
	}
	return a, nil
}

func validText(b []byte, maxCharacters int) bool {
	return (len(b) <= maxCharacters || utf8.RuneCount(b) <= maxCharacters) && ValidBody(b)
}

// typeName avoids an allocation for data types without a custom label.
func typeName(b []byte) string {
	switch string(b) {
	case "String":
		return "String"
	case "Number":
		return "Number"
	case "Binary":
		return "Binary"
	}
	return string(b)
}

// eachField calls f with the length-delimited fields of the message b, in order,
// and skips fields of other wire types.
func eachField(b []byte, f func(int32, []byte) error) error {
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return errBadAttributes
		}
		b = b[n:]
		if typ != protowire.BytesType {
			n = protowire.ConsumeFieldValue(num, typ, b)
			if n < 0 {
				return errBadAttributes
			}
			b = b[n:]
			continue
		}
		value, n := protowire.ConsumeBytes(b)
		if n < 0 {
			return errBadAttributes
		}
		if err := f(int32(num), value); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

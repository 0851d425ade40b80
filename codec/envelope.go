package codec

import (
	"encoding/binary"
	"errors"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// The data of an Envelope record:
//
//	+------------------+-------------------------+-----------------+
//	| uvarint: n       | n bytes: the head       | the body        |
//	| (1 to 10 bytes)  | (protobuf)              | (what is left)  |
//	+------------------+-------------------------+-----------------+
//
// The head is a TMessageAttributes with one more field:
//
//	message Head { repeated TMessageAttribute attributes = 1; repeated Item items = 2; }
//	message Item { bytes key = 1; optional bytes value = 2; }
//
// Some readers know only the attributes. So that they see headers too, headers are stored as attributes while there
// are fewer than ten. The item of such a header has no value.
//
// An envelope is never compressed.
const (
	fieldItem = 2

	fieldItemKey   = 1
	fieldItemValue = 2
)

// maxEnvelopeItems bounds the memory that reading an envelope takes.
const maxEnvelopeItems = 1 << 16

var errBadEnvelope = errors.New("envelope is corrupt")

// envelope is the content of an Envelope record.
type envelope struct {
	attributes []Attribute // the regular ones
	items      []Item      // those that did not fit into the record's metadata
	body       []byte
}

// mayEnclose reports whether an envelope can hold a metadata item. The other items are needed without reading the data.
func mayEnclose(key string) bool { return !isReserved(key) || key == keyTraceHeader }

func (e envelope) seal() []byte {
	attributes, _ := headersOf(e.items).Merge(e.attributes)
	attributes = attributes[:min(len(attributes), max(len(e.attributes), MaxSentAttributes))]
	items := encodeItems(e.items, attributes[len(e.attributes):])

	n := attributesSize(attributes) + len(items)
	b := make([]byte, 0, binary.MaxVarintLen64+n+len(e.body))
	b = binary.AppendUvarint(b, uint64(n))
	b = appendAttributes(b, attributes)
	b = append(b, items...)
	return append(b, e.body...)
}

// encodeItems returns the items as fields of the head. It omits the values that asAttributes already holds.
func encodeItems(items []Item, asAttributes []Attribute) []byte {
	last := make(map[string]int, len(items))
	for i, item := range items {
		last[item.Key] = i
	}

	var b, fields []byte
	for i, item := range items {
		fields = protowire.AppendTag(fields[:0], fieldItemKey, protowire.BytesType)
		fields = protowire.AppendString(fields, item.Key)
		if i != last[item.Key] || attributeIndex(asAttributes, item.Key) < 0 {
			fields = protowire.AppendTag(fields, fieldItemValue, protowire.BytesType)
			fields = protowire.AppendBytes(fields, item.Value)
		}
		b = protowire.AppendTag(b, fieldItem, protowire.BytesType)
		b = protowire.AppendBytes(b, fields)
	}
	return b
}

// open returns the content of an envelope, which aliases data.
func open(data []byte) (e envelope, err error) {
	head, body, ok := splitEnvelope(data)
	if !ok {
		return envelope{}, errBadEnvelope
	}
	e.body = body
	if e.attributes, err = decodeAttributes(head, nil); err != nil {
		return envelope{}, errBadEnvelope
	}

	err = eachField(head, func(num int32, fields []byte) error {
		if num != fieldItem {
			return nil
		}
		return e.addItem(fields)
	})
	if err != nil {
		return envelope{}, errBadEnvelope
	}
	return e, nil
}

func splitEnvelope(data []byte) (head, body []byte, ok bool) {
	size, n := binary.Uvarint(data)
	if n <= 0 || size > uint64(len(data)-n) {
		return nil, nil, false
	}
	data = data[n:]
	return data[:size], data[size:], true
}

// addItem decodes an item of the head. An item without a value takes the place of the attribute of its name.
func (e *envelope) addItem(fields []byte) error {
	var item Item
	hasValue := false
	err := eachField(fields, func(num int32, value []byte) error {
		switch num {
		case fieldItemKey:
			item.Key = string(value)
		case fieldItemValue:
			item.Value = value
			hasValue = true
		}
		return nil
	})
	if err != nil || !mayEnclose(item.Key) || len(e.items) == maxEnvelopeItems {
		return errBadEnvelope
	}

	if !hasValue {
		i := attributeIndex(e.attributes, item.Key)
		if i < 0 {
			return errBadEnvelope
		}
		item.Value = e.attributes[i].Value
		e.attributes = slices.Delete(e.attributes, i, i+1)
	}
	e.items = append(e.items, item)
	return nil
}

// countItems returns the number of items in an envelope, without decoding them.
func countItems(data []byte) (count int) {
	head, _, _ := splitEnvelope(data)
	_ = eachField(head, func(num int32, _ []byte) error { // A corrupt envelope is delivered without its items.
		if num == fieldItem {
			count++
		}
		return nil
	})
	return count
}

// allItems returns the envelope's items, followed by the metadata of its record.
func (e envelope) allItems(metadata []Item) []Item {
	if len(e.items) == 0 {
		return metadata
	}
	return slices.Concat(e.items, metadata)
}

// Items returns all metadata items of r, including those in its envelope.
func (r *Record) Items() []Item {
	if r.Codec != Envelope {
		return r.Metadata
	}
	e, _ := open(r.Data) // A corrupt envelope has no items.
	return e.allItems(r.Metadata)
}

package codec

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// MaxSentAttributes is SQS's limit on the number of attributes that a client sends with a message.
const MaxSentAttributes = 10

// Headers are the metadata items that a Topic API writer has set for its own use, in their stored order. A key can
// repeat.
type Headers []Item

var errTooManyRegular = errors.New("at most ten attributes may have a data type of their own, or a name that is reserved for metadata")

// EncodeWithHeaders is [Encode] for any number of attributes. Beyond [MaxSentAttributes], it stores attributes as headers,
// because raw SNS deliveries and some readers accept no more regular ones. A header has no data type, so it fails if too
// many attributes need theirs.
func EncodeWithHeaders(m *Message) (Record, error) {
	regular, headers := splitAttributes(m.Attributes)
	if len(regular) > MaxSentAttributes {
		return Record{}, errTooManyRegular
	}
	return encodeApart(m, nil, regular, headers)
}

// EncodeSend is [EncodeWithHeaders] for a send to a queue, which has more than ten attributes only in a migration. All
// attributes that need their data type stay regular ones, as they were at the source. stamp is nil unless the queue is FIFO.
func EncodeSend(m *Message, stamp *Stamp) (Record, error) {
	regular, headers := splitAttributes(m.Attributes)
	return encodeApart(m, stamp, regular, headers)
}

// splitAttributes converts attributes to headers until MaxSentAttributes are left, or only those that cannot be headers.
func splitAttributes(all []Attribute) (regular []Attribute, headers Headers) {
	if len(all) <= MaxSentAttributes {
		return all, nil
	}

	var plain []Attribute
	for _, a := range all {
		if isReserved(a.Name) || (Item{Key: a.Name, Value: a.Value}).attribute().DataType != a.DataType {
			regular = append(regular, a)
		} else {
			plain = append(plain, a)
		}
	}
	room := max(MaxSentAttributes-len(regular), 0)
	for _, a := range plain[room:] {
		headers = append(headers, Item{Key: a.Name, Value: a.Value})
	}
	return append(regular, plain[:room]...), headers
}

// encodeApart encodes m, whose attributes are divided into regular and headers. stamp may be nil.
func encodeApart(m *Message, stamp *Stamp, regular []Attribute, headers Headers) (Record, error) {
	if len(headers) == 0 {
		return encode(m, stamp)
	}

	bare := *m
	bare.Attributes = nil
	r, err := encode(&bare, stamp)
	if err != nil {
		return Record{}, err
	}
	r = WithAttributes(r, regular, headers)
	if !r.Fits() {
		return Record{}, fmt.Errorf("encoding a message with %d attributes: %w", len(m.Attributes), ErrMetadataTooLarge)
	}
	return r, nil
}

func headersOf(items []Item) Headers {
	var headers Headers
	for i, item := range items {
		if isReserved(item.Key) {
			continue
		}
		if headers == nil {
			headers = make(Headers, 0, len(items)-i)
		}
		headers = append(headers, item)
	}
	return headers
}

// Merge combines the headers with the regular attributes of their message. It returns the attributes that receivers get,
// and those that filters and searches see. The latter also include the headers whose name or empty value SQS forbids.
//
// A regular attribute hides the headers of its name, and the last header of a name hides the earlier ones. Headers are
// sorted by name, because some SDKs write them in a random order. The results share memory with the arguments, and with
// each other.
func (h Headers) Merge(regular []Attribute) (received, searched []Attribute) {
	if len(h) == 0 {
		return regular, regular
	}

	received = append(make([]Attribute, 0, len(regular)+len(h)), regular...)
	var forbidden []Attribute
	for _, header := range h.latest() {
		switch {
		case attributeIndex(regular, header.Key) >= 0:
		case len(header.Value) > 0 && CheckAttributeName(header.Key) == NameValid:
			received = append(received, header.attribute())
		default:
			forbidden = append(forbidden, header.attribute())
		}
	}
	return slices.Clip(received), append(received, forbidden...)
}

// latest returns the last header of each name, sorted by name.
func (h Headers) latest() Headers {
	sorted := slices.Clone(h)
	slices.Reverse(sorted)
	slices.SortStableFunc(sorted, func(a, b Item) int { return strings.Compare(a.Key, b.Key) })
	return slices.CompactFunc(sorted, func(a, b Item) bool { return a.Key == b.Key })
}

func (item Item) attribute() Attribute {
	if ValidBody(item.Value) {
		return Attribute{Name: item.Key, DataType: "String", Value: item.Value}
	}
	return Attribute{Name: item.Key, DataType: "Binary", Value: item.Value}
}

func attributeIndex(attributes []Attribute, name string) int {
	return slices.IndexFunc(attributes, func(a Attribute) bool { return a.Name == name })
}

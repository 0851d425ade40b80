package codec

import (
	"slices"
	"strings"
)

// MaxSentAttributes is SQS's limit on the number of attributes in a message.
const MaxSentAttributes = 10

// reservedPrefix begins the metadata keys of YDB and sqsgate, except for keyDeduplication.
const reservedPrefix = "__"

// appendHeaders adds a Topic API writer's own metadata items, its headers, to the attributes of a message. It adds
// only attributes that SendMessage would accept, but ignores the body's size, which must not hide a header from a
// filter. It takes the headers in order of key, because some SDKs write them in a random order. The values alias those
// of the items.
func appendHeaders(attributes []Attribute, metadata []Item) []Attribute {
	var headers []Item
	for _, item := range metadata {
		if canBeAttribute(item) {
			headers = append(headers, item)
		}
	}
	slices.SortStableFunc(headers, func(a, b Item) int { return strings.Compare(a.Key, b.Key) })

	for _, header := range headers {
		if len(attributes) >= MaxSentAttributes {
			break
		}
		if slices.ContainsFunc(attributes, func(a Attribute) bool { return a.Name == header.Key }) {
			continue
		}

		dataType := "Binary"
		if ValidBody(header.Value) {
			dataType = "String"
		}
		attributes = append(attributes, Attribute{Name: header.Key, DataType: dataType, Value: header.Value})
	}
	return attributes
}

func canBeAttribute(item Item) bool {
	reserved := strings.HasPrefix(item.Key, reservedPrefix) || item.Key == keyDeduplication
	return !reserved && len(item.Value) > 0 && CheckAttributeName(item.Key) == NameValid
}

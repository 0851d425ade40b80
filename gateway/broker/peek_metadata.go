package broker

import (
	"bytes"
	"encoding/base64"
	"strings"
	"unicode/utf8"

	"sqsgate/codec"
	"sqsgate/gateway/operator"
)

const (
	// peekMetadataBytes bounds the metadata items that are shown of one message. Each item is charged itemOverhead
	// extra bytes, so that the number of items is bounded too.
	peekMetadataBytes = 64 << 10
	itemOverhead      = 16
	// peekNameBytes bounds the names of the attributes that are shown, in the same way. Only the headers of a Kafka
	// record can exceed it.
	peekNameBytes = 256 << 10
)

// shownAttributes returns the first attributes, as far as their names fit into peekNameBytes.
func shownAttributes(attributes []codec.Attribute) []codec.Attribute {
	room := peekNameBytes
	for i, a := range attributes {
		room -= len(a.Name) + itemOverhead
		if room < 0 {
			return attributes[:i]
		}
	}
	return attributes
}

// otherMetadata returns a record's metadata items (like Kafka headers) that are not already shown as SQS fields. It
// also returns how many it has omitted to stay within peekMetadataBytes.
func otherMetadata(items []codec.Item, attributes []codec.Attribute, fifo bool) (shown []operator.MetadataItem, omitted int) {
	values := make(map[string][]byte, len(attributes))
	for _, a := range attributes {
		values[a.Name] = a.Value
	}

	room := peekMetadataBytes
	for _, item := range items {
		value, isAttribute := values[item.Key]
		if (isAttribute && bytes.Equal(value, item.Value)) || shownElsewhere(item, fifo) {
			continue
		}

		size := len(item.Key) + len(item.Value) + itemOverhead
		if size > room {
			omitted++
			continue
		}
		room -= size

		out := operator.MetadataItem{Key: item.Key, Value: string(item.Value)}
		if !utf8.Valid(item.Value) {
			out.Value = base64.StdEncoding.EncodeToString(item.Value)
			out.Base64 = true
		}
		shown = append(shown, out)
	}
	return shown, omitted
}

// shownElsewhere reports whether a metadata item is internal to the gateway, or becomes a property of the SQS
// message. It returns false for an item that cannot be decoded, so that the producer's developer can see the
// invalid item.
func shownElsewhere(item codec.Item, fifo bool) bool {
	if strings.HasPrefix(item.Key, "__sqs_") {
		return true
	}

	m, _ := codec.Encodings{OmitHeaders: true}.Decode(codec.Record{Metadata: []codec.Item{item}})
	if m.DeduplicationID != "" {
		return fifo
	}
	return m.GroupID != "" || m.TraceHeader != "" || m.DelaySeconds >= 0 || len(m.Attributes) > 0
}

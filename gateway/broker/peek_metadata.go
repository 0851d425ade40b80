package broker

import (
	"bytes"
	"encoding/base64"
	"slices"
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
)

// otherMetadata returns a record's metadata items (like Kafka headers) that are not already shown as SQS fields. It
// also returns how many it has omitted to stay within peekMetadataBytes.
func otherMetadata(items []codec.Item, attributes []codec.Attribute, fifo bool) (shown []operator.MetadataItem, omitted int) {
	room := peekMetadataBytes
	for _, item := range items {
		isItem := func(a codec.Attribute) bool { return a.Name == item.Key && bytes.Equal(a.Value, item.Value) }
		if slices.ContainsFunc(attributes, isItem) || shownElsewhere(item, fifo) {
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

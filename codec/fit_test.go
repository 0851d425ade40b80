package codec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// sized returns an item whose key and value have this many bytes together.
func sized(key string, bytes int) Item {
	return Item{Key: key, Value: []byte(strings.Repeat("v", bytes-len(key)))}
}

func TestCopiesKeepEveryItem(t *testing.T) {
	const id = "unique"
	const room = MaxMetadataBytes - len(keyPrivateDeduplication+id) - len(keyGroup+"g")
	group := Item{keyGroup, []byte("g")}

	for name, c := range map[string]struct {
		items          []Item
		lacksSource    bool
		exceedsTheSize bool
	}{
		"small items":            {items: []Item{group, sized("a", 100)}},
		"the provenance decides": {items: []Item{group, sized("a", room)}, lacksSource: true},
		"one byte more":          {items: []Item{group, sized("a", room+1)}, exceedsTheSize: true},
		"a stack trace":          {items: []Item{group, sized("a", 10), sized("trace", 6000)}, exceedsTheSize: true},
		"many small items":       {items: slices.Repeat([]Item{sized("header", 32)}, 200), exceedsTheSize: true},
		"a reserved prefix":      {items: []Item{sized("__TypeId__", 6000)}, exceedsTheSize: true},
		"a large group":          {items: []Item{sized(keyGroup, 3000), sized("a", 2000)}, exceedsTheSize: true},
		"invalid attributes":     {items: []Item{sized(keyAttributes, 6000)}, exceedsTheSize: true},
	} {
		for _, codec := range []int32{Raw, Gzip} {
			t.Run(fmt.Sprint(name, " in codec ", codec), func(t *testing.T) {
				original := Record{Codec: codec, Data: []byte{1}, Metadata: slices.Clone(c.items)}
				dead := Moved(original, Provenance{MessageID: "id", SentMillis: 1, SourceARN: "arn", FIFO: true, DeduplicationID: id})
				if lacks := DeadLetterSource(dead) == ""; lacks != c.lacksSource {
					t.Errorf("the dead letter lacks its source: %v, want %v", lacks, c.lacksSource)
				}

				for kind, copied := range map[string]Record{"dead letter": dead, "replay": Redriven(original, id)} {
					if size := metadataSize(copied.Metadata); size > MaxMetadataBytes != c.exceedsTheSize {
						t.Errorf("the %s has %d bytes of metadata", kind, size)
					}
					if copied.Codec != codec {
						t.Errorf("the %s has codec %d, want %d", kind, copied.Codec, codec)
					}
					if len(copied.Metadata) < len(c.items) || !reflect.DeepEqual(copied.Metadata[:len(c.items)], c.items) {
						t.Errorf("the %s lacks some of the items", kind)
					}
				}

				if !reflect.DeepEqual(original.Metadata, c.items) {
					t.Error("the original was modified")
				}
			})
		}
	}
}

// The attributes of an SQS message can fill the metadata to any degree. Its copies fit, and keep their provenance.
func TestCopiesOfSQSMessagesFit(t *testing.T) {
	long := strings.Repeat("x", 128)
	for size := MaxMetadataBytes - 1000; size <= MaxMetadataBytes; size++ {
		attributes := []Attribute{{"a", "String", []byte(strings.Repeat("v", size))}}
		original, err := Encode(&Message{Body: []byte("b"), GroupID: long, DeduplicationID: long, DelaySeconds: -1, Attributes: attributes})
		if err != nil {
			t.Fatal(err)
		}

		dead := Moved(original, Provenance{MessageID: "id", SentMillis: 1, SourceARN: long, FIFO: true, DeduplicationID: long})
		if DeadLetterSource(dead) != long {
			t.Fatalf("with a value of %d bytes, the dead letter lacks its source", size)
		}
		for kind, copied := range map[string]Record{"dead letter": dead, "redriven message": Redriven(dead, long)} {
			m, problems := Encodings{}.Decode(copied)
			if problems > 0 || metadataSize(copied.Metadata) > MaxMetadataBytes || !reflect.DeepEqual(m.Attributes, attributes) {
				t.Fatalf("with a value of %d bytes, the %s has %d bytes of metadata and %d attributes",
					size, kind, metadataSize(copied.Metadata), len(m.Attributes))
			}
		}
	}
}

// A Topic API reader cannot read an envelope without this package, so a copy gets one only if it needs one.
func TestCopyAtTheLimitIsUnchanged(t *testing.T) {
	attributes := Item{keyAttributes, appendAttributes(nil, []Attribute{{"a", "String", []byte("v")}})}
	original := Record{Codec: Raw, Metadata: []Item{attributes, sized("a", MaxMetadataBytes-attributes.size())}}

	if copied := Redriven(original, ""); copied.Codec != Raw || !reflect.DeepEqual(copied.Metadata, original.Metadata) {
		t.Errorf("the copy has codec %d and %d items", copied.Codec, len(copied.Metadata))
	}
}

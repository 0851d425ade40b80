package codec

import (
	"slices"
	"strings"
	"testing"
)

// sized returns an item whose key and value have this many bytes together.
func sized(key string, bytes int) Item {
	return Item{Key: key, Value: []byte(strings.Repeat("v", bytes-len(key)))}
}

func TestCopiesOmitTheLargestItems(t *testing.T) {
	const id = "unique"
	const idBytes = len(keyPrivateDeduplication + id)
	const groupBytes = len(keyGroup + NoProducerGroup)
	attributes := Item{keyAttributes, appendAttributes(nil, []Attribute{{"a", "String", []byte(strings.Repeat("v", 3000))}})}

	for name, c := range map[string]struct {
		items          []Item
		omitted        []string
		lacksSource    bool
		exceedsTheSize bool
	}{
		"small items":            {items: []Item{sized("a", 100)}},
		"the provenance decides": {items: []Item{sized("a", MaxMetadataBytes-idBytes-groupBytes)}, lacksSource: true},
		"one byte more":          {items: []Item{sized("a", MaxMetadataBytes-idBytes-groupBytes+1)}, omitted: []string{"a"}},
		"a stack trace":          {items: []Item{sized("a", 10), sized("trace", 6000), sized("b", 2000)}, omitted: []string{"trace"}},
		"room for the provenance": {
			items:   []Item{sized("a", 2040), sized("b", 2000), sized("trace", 6000)},
			omitted: []string{"a", "trace"},
		},
		"a repeated key":       {items: []Item{sized("a", 10), sized("a", 6000)}, omitted: []string{"a"}},
		"a reserved prefix":    {items: []Item{sized("__TypeId__", 6000)}, omitted: []string{"__TypeId__"}},
		"a large group":        {items: []Item{sized(keyGroup, 3000), sized("a", 2000)}, omitted: []string{"a"}},
		"a large trace header": {items: []Item{sized(keyTraceHeader, 3000), sized("a", 2000)}, omitted: []string{"a"}},
		"large attributes":     {items: []Item{attributes, sized("a", 2000)}, omitted: []string{"a"}},
		"invalid attributes":   {items: []Item{sized(keyAttributes, 6000)}, omitted: []string{keyAttributes}},
		"a group that leaves no room for the provenance": {
			items:       []Item{sized(keyGroup, MaxMetadataBytes-idBytes), sized("a", 10)},
			omitted:     []string{"a"},
			lacksSource: true,
		},
		"a group that cannot fit": {items: []Item{sized(keyGroup, 5000), sized("a", 10)}, exceedsTheSize: true},
	} {
		t.Run(name, func(t *testing.T) {
			original := Record{Codec: Gzip, Data: []byte{1}, Metadata: slices.Clone(c.items)}
			dead := Moved(original, Provenance{MessageID: "id", SentMillis: 1, SourceARN: "arn", FIFO: true, DeduplicationID: id})
			if lacks := DeadLetterSource(dead) == ""; lacks != c.lacksSource {
				t.Errorf("the dead letter lacks its source: %v, want %v", lacks, c.lacksSource)
			}

			for kind, copied := range map[string]Record{"dead letter": dead, "replay": Redriven(original, id)} {
				if size := metadataSize(copied.Metadata); size > MaxMetadataBytes != c.exceedsTheSize {
					t.Errorf("the %s has %d bytes of metadata", kind, size)
				}
				if got := Peek(copied).DeduplicationID; got != id {
					t.Errorf("the %s has the deduplication ID %q", kind, got)
				}
				if got := Omitted(original, copied); !slices.Equal(got, c.omitted) {
					t.Errorf("the %s omits %q, want %q", kind, got, c.omitted)
				}

				for _, item := range c.items {
					if !slices.Contains(c.omitted, item.Key) && !slices.ContainsFunc(copied.Metadata, item.equal) {
						t.Errorf("the %s lacks %s", kind, item.Key)
					}
				}
			}

			if !slices.EqualFunc(original.Metadata, c.items, Item.equal) {
				t.Error("the original was modified")
			}
		})
	}
}

// Without its recipient, the topic's other queues would deliver the copy.
func TestCopyThatOmitsItemsHasRoomForItsRecipient(t *testing.T) {
	original := Record{Codec: Raw, Metadata: slices.Repeat([]Item{sized("header", 32)}, 200)}
	to := Recipient{Topic: "/local/events", Consumer: "billing", SentMillis: 1, ProducerPrefix: "replay/1", SeqNo: 7}

	copied := WithRecipient(Redriven(original, ""), to)
	copied.ProducerID = "replay/1/0"
	if got, _ := RecipientOf(copied, to.Topic, to.SeqNo); got != to {
		t.Errorf("the recipient is %+v, want %+v", got, to)
	}
}

// A copy drops the recipient of its original on purpose, so the log must not name it as a lost item.
func TestEarlierRecipientIsNotReportedAsOmitted(t *testing.T) {
	to := Recipient{Topic: "/local/events", Consumer: "billing", SentMillis: 1, ProducerPrefix: "replay/1", SeqNo: 7}
	original := WithRecipient(Record{Codec: Raw}, to)

	for kind, copied := range map[string]Record{"dead letter": Moved(original, Provenance{}), "replay": Redriven(original, "")} {
		if got := Omitted(original, copied); len(got) > 0 {
			t.Errorf("the %s omits %q, want nothing", kind, got)
		}
	}
}

// A Topic API reader cannot read an envelope without this package, so a copy gets one only if it needs one.
func TestCopyAtTheLimitIsUnchanged(t *testing.T) {
	attributes := Item{keyAttributes, appendAttributes(nil, []Attribute{{"a", "String", []byte("v")}})}
	original := Record{Codec: Raw, Metadata: []Item{attributes, sized("a", MaxMetadataBytes-attributes.size())}}

	if copied := Redriven(original, ""); copied.Codec != Raw || !slices.EqualFunc(copied.Metadata, original.Metadata, Item.equal) {
		t.Errorf("the copy has codec %d and %d items", copied.Codec, len(copied.Metadata))
	}
}

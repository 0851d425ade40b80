package codec

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// sized returns an item whose key and value have this many bytes together.
func sized(key string, bytes int) Item {
	return Item{Key: key, Value: []byte(strings.Repeat("v", bytes-len(key)))}
}

// longest is the provenance that takes the most room.
func longest() Provenance {
	return Provenance{
		MessageID: MessageID("/d", "/t", 0, 0), SentMillis: maxMillis, FirstReceivedMillis: maxMillis, ReceiveCount: 1000,
		SourceARN: strings.Repeat("a", 300), FIFO: true, DeduplicationID: strings.Repeat("d", 128),
	}
}

// withBody returns a record with the golden text in a codec, and that text.
func withBody(t *testing.T, encoding string, items ...Item) (r Record, text []byte) {
	t.Helper()
	text, err := os.ReadFile("testdata/plain/text")
	if err != nil {
		t.Fatal(err)
	}

	r = Record{Codec: Raw, Data: text, Metadata: append([]Item{{keyGroup, []byte("g")}}, items...)}
	if encoding != "" {
		r.Codec = map[string]int32{"gzip": Gzip, "lzop": Lzop, "zstd": Zstd}[encoding]
		if r.Data, err = os.ReadFile("testdata/golden/text." + encoding); err != nil {
			t.Fatal(err)
		}
	}
	return r, text
}

func tinyHeaders(count int) (items []Item) {
	for i := range count {
		items = append(items, Item{fmt.Sprintf("h%03d", i), []byte("v")})
	}
	return items
}

// wantSameContent checks that a copy can be written, and has what the writer of the original has stored.
func wantSameContent(t *testing.T, kind string, original, copied Record, text []byte) {
	t.Helper()
	want, wantHeaders, _ := Encodings{}.DecodeApart(original)
	got, headers, problems := Encodings{}.DecodeApart(copied)
	if size, count := metadataSize(copied.Metadata), len(copied.Metadata); size > 4096 || count > 1000 || problems > 0 {
		t.Fatalf("the %s has %d items of %d bytes, and %d problems", kind, count, size, problems)
	}
	if body, err := Decode(string(got.Body), got.BodyEncoding); err != nil || !bytes.Equal(body, text) {
		t.Errorf("the %s has the body %.20q: %v", kind, body, err)
	}
	const format = "attributes %q, headers %q, trace header %q"
	gotText := fmt.Sprintf(format, got.Attributes, headers, got.TraceHeader)
	wantText := fmt.Sprintf(format, want.Attributes, wantHeaders, want.TraceHeader)
	if gotText != wantText {
		t.Errorf("the %s has %.300s, want %.300s", kind, gotText, wantText)
	}
}

func TestCopiesKeepEveryItem(t *testing.T) {
	regular := func(bytes int) Item {
		return attributesItems([]Attribute{{"a", "String.long", sized("", bytes).Value}})[0]
	}

	for name, items := range map[string][]Item{
		"small items":           {sized("a", 100)},
		"a large attribute":     {regular(4000), sized("b", 10)},
		"a large header":        {regular(10), sized("a", 10), sized("b", 4000)},
		"a repeated header":     {sized("a", 4000), sized("b", 10), sized("a", 10)},
		"forbidden names":       {sized("a:b", 4000), {"empty", nil}, {"", []byte("\xff")}},
		"many small headers":    tinyHeaders(800),
		"the most items":        slices.Repeat([]Item{sized("a", 2)}, maxMetadataItems-1),
		"a long trace header":   {sized(keyTraceHeader, 4050)},
		"a Kafka stack trace":   {sized("__TypeId__", 20), sized("trace", 6000)},
		"many Kafka headers":    tinyHeaders(1500),
		"repeated attributes":   {regular(4000), regular(10)},
		"a short trace header":  {sized(keyTraceHeader, 100), sized("a", 3950)},
		"an empty latest value": {sized("a", 4000), {"a", nil}},
	} {
		for _, encoding := range []string{"", "gzip", "lzop", "zstd"} {
			t.Run(name+"/"+encoding, func(t *testing.T) {
				original, text := withBody(t, encoding, items...)
				dead := Moved(original, longest())
				deadAgain := Moved(dead, longest())
				undelivered := Undelivered(original, Origin{Subscription: "arn", Queue: "q", Reason: strings.Repeat("r", 256)})
				for kind, copied := range map[string]Record{
					"dead letter": dead, "second dead letter": deadAgain, "SNS dead letter": undelivered,
					"replay": Redriven(original, "id"), "redriven message": Redriven(dead, "id"),
				} {
					wantSameContent(t, kind, original, copied, text)
				}

				p := longest()
				if m := decoded(t, dead); m.MessageID != p.MessageID || m.DeadLetterSource != p.SourceARN || m.FirstReceivedMillis == 0 {
					t.Errorf("the dead letter has the ID %q, the source %q and the first receive %d", m.MessageID, m.DeadLetterSource, m.FirstReceivedMillis)
				}
				if OriginOf(undelivered).Reason == "" {
					t.Error("the SNS dead letter has no reason")
				}
				if unchanged, _ := withBody(t, encoding, items...); !reflect.DeepEqual(original, unchanged) {
					t.Error("the original was modified")
				}
			})
		}
	}
}

// A copy that cannot be an envelope may lose its timestamps. It keeps everything else, even if the target then rejects it.
func TestCopyWithoutAnEnvelopeIsCompleteOrTooLarge(t *testing.T) {
	p := Provenance{MessageID: "id", SentMillis: 1, SourceARN: "arn"}
	const room = MaxMetadataBytes - len(keyMessageID+"id") - len(keyDeadLetterSource+"arn")

	var bomb bytes.Buffer
	w := gzip.NewWriter(&bomb)
	if _, err := w.Write(make([]byte, maxEnclosedBody+1)); err != nil || w.Close() != nil {
		t.Fatal("cannot compress")
	}

	for name, c := range map[string]struct {
		record Record
		key    string
	}{
		"a custom codec":     {Record{Codec: 10001, Data: []byte{1}}, "a"},
		"corrupt data":       {Record{Codec: Gzip, Data: []byte{1}}, "a"},
		"a corrupt envelope": {Record{Codec: Envelope, Data: []byte{1}}, "a"},
		"a large body":       {Record{Codec: Gzip, Data: bomb.Bytes()}, "a"},
		"a large group":      {Record{Codec: Raw}, keyGroup},
		"invalid attributes": {Record{Codec: Raw}, keyAttributes},
	} {
		for _, size := range []int{room, room + 1} {
			original := c.record
			original.Metadata = []Item{sized(c.key, size)}
			dead := Moved(original, p)

			if dead.Fits() != (size == room) || dead.Codec != original.Codec || !bytes.Equal(dead.Data, original.Data) {
				t.Errorf("%s, %d bytes: the copy has codec %d and %d bytes of metadata", name, size, dead.Codec, metadataSize(dead.Metadata))
			}
			if len(dead.text(c.key)) != size-len(c.key) || dead.text(keyMessageID) != "id" || DeadLetterSource(dead) != "arn" {
				t.Errorf("%s, %d bytes: the copy lacks its item, its ID or its source", name, size)
			}
		}
	}
}

// A reader that knows only the attributes of an envelope sees ten, as many as it would show of the original.
func TestEnvelopeHasTheFirstHeadersAsAttributes(t *testing.T) {
	regular := attributesItems([]Attribute{{"h001", "Number", []byte("1")}})
	original := Record{Codec: Raw, Metadata: slices.Concat(regular, tinyHeaders(800))}

	head, _, _ := splitEnvelope(Moved(original, longest()).Data)
	got, err := decodeAttributes(head, nil)
	if want := decoded(t, original).Attributes[:10]; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the attributes are %q, want %q: %v", got, want, err)
	}
}

func TestEnvelopeRejectsInvalidItems(t *testing.T) {
	withoutValue := encodeItems([]Item{sized("a", 2)}, []Attribute{{Name: "a"}})
	for name, data := range map[string][]byte{
		"a group":         envelope{items: []Item{sized(keyGroup, 10)}}.seal(),
		"too many":        envelope{items: make([]Item, maxEnvelopeItems+1)}.seal(),
		"a missing value": append([]byte{byte(len(withoutValue))}, withoutValue...),
	} {
		if _, err := open(data); err == nil {
			t.Errorf("%s: the envelope is accepted", name)
		}
	}
	if dead := Moved(Record{Codec: Raw, Metadata: slices.Repeat([]Item{sized("a", 1)}, maxEnvelopeItems+1)}, longest()); dead.Fits() {
		t.Error("a copy has an envelope that cannot be opened")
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

package codec

import (
	"bytes"
	"strings"
	"testing"
)

func decoded(t *testing.T, r Record) Message {
	t.Helper()
	m, problems := mustEncodings(t, nil).Decode(r)
	if problems != 0 {
		t.Fatalf("%d items of the moved record do not decode", problems)
	}
	return m
}

func TestMovedStandard(t *testing.T) {
	sent := Message{
		Body: []byte("body"), Attributes: []Attribute{{Name: "a", DataType: "String", Value: []byte("1")}},
		GroupID: "tenant", DelaySeconds: 30, TraceHeader: "trace",
	}
	r, err := Encode(&sent)
	if err != nil {
		t.Fatal(err)
	}
	first := Moved(r, Provenance{MessageID: "id-1", SentMillis: 1000, SourceARN: "arn:q", ReceiveCount: 2, FirstReceivedMillis: 1500})
	m := decoded(t, first)
	if string(m.Body) != "body" || len(m.Attributes) != 1 || m.GroupID != "tenant" || m.TraceHeader != "trace" {
		t.Errorf("the message changed: %+v", m)
	}
	if m.MessageID != "id-1" || m.SentMillis != 1000 || m.DeadLetterSource != "arn:q" || m.ReceiveCount != 2 || m.FirstReceivedMillis != 1500 || m.DelaySeconds != 0 {
		t.Errorf("its past is wrong: %+v", m)
	}
	m = decoded(t, Moved(first, Provenance{MessageID: "id-2", SentMillis: 2000, SourceARN: "arn:dlq", ReceiveCount: 3, FirstReceivedMillis: 2500}))
	if m.MessageID != "id-1" || m.SentMillis != 1000 || m.DeadLetterSource != "arn:dlq" || m.ReceiveCount != 5 || m.FirstReceivedMillis != 1500 {
		t.Errorf("after a second move: %+v", m)
	}
}

func TestMovedFIFO(t *testing.T) {
	sent := Message{Body: []byte("b"), GroupID: "g", DeduplicationID: "d", PrivateDeduplication: true, DelaySeconds: -1}
	r, err := Encode(&sent)
	if err != nil {
		t.Fatal(err)
	}
	m := decoded(t, Moved(r, Provenance{MessageID: "id-1", SentMillis: 1000, SourceARN: "arn", ReceiveCount: 1, FIFO: true}))
	if m.GroupID != "g" || m.DeduplicationID != "id-1" || m.SentMillis != 1000 {
		t.Errorf("got %+v", m)
	}
	// A Topic API writer's messages are ordered by its producer ID, which the mover replaces.
	plain := Record{Codec: Raw, Data: []byte("x"), ProducerID: "writer"}
	if m := decoded(t, Moved(plain, Provenance{MessageID: "id", FIFO: true})); m.GroupID != "writer" {
		t.Errorf("group %q", m.GroupID)
	}

	// A message with a group must not get its producer ID as a second one.
	r.ProducerID = "writer"
	for _, item := range Moved(r, Provenance{MessageID: "id", FIFO: true}).Metadata {
		if item.Key == keyGroup && string(item.Value) != "g" {
			t.Errorf("the dead letter also has the group %q", item.Value)
		}
	}
}

func TestMovedFits(t *testing.T) {
	big := Attribute{Name: "big", DataType: "String", Value: []byte(strings.Repeat("v", 3950))}
	r, err := Encode(&Message{Body: []byte("body"), Attributes: []Attribute{big}, DelaySeconds: -1})
	if err != nil || r.Codec != Raw {
		t.Fatal(r.Codec, err)
	}
	past := Provenance{MessageID: "id", SentMillis: 1, SourceARN: strings.Repeat("a", 100), ReceiveCount: 1}
	moved := Moved(r, past)
	if moved.Codec != Envelope || metadataSize(moved.Metadata) > MaxMetadataBytes {
		t.Errorf("codec %d, %d bytes of metadata", moved.Codec, metadataSize(moved.Metadata))
	}
	m := decoded(t, moved)
	if len(m.Attributes) != 1 || !bytes.Equal(m.Attributes[0].Value, big.Value) || m.MessageID != "id" {
		t.Errorf("got %d attributes, id %q", len(m.Attributes), m.MessageID)
	}
}

func TestRedriven(t *testing.T) {
	r, err := Encode(&Message{
		Body: []byte("b"), Attributes: []Attribute{{Name: "a", DataType: "String", Value: []byte("1")}},
		GroupID: "g", DeduplicationID: "d", DelaySeconds: -1,
	})
	if err != nil {
		t.Fatal(err)
	}
	dead := Moved(r, Provenance{MessageID: "id", SentMillis: 5, SourceARN: "arn:q", ReceiveCount: 3, FirstReceivedMillis: 7})
	if got := DeadLetterSource(dead); got != "arn:q" {
		t.Errorf("source %q", got)
	}
	m := decoded(t, Redriven(dead, ""))
	if m.MessageID != "" || m.SentMillis != 0 || m.DeadLetterSource != "" || m.ReceiveCount != 0 || m.FirstReceivedMillis != 0 {
		t.Errorf("the message remembers its past: %+v", m)
	}
	if m.GroupID != "g" || m.DeduplicationID != "d" || len(m.Attributes) != 1 || string(m.Body) != "b" {
		t.Errorf("the message changed: %+v", m)
	}
}

func TestAppliedDeduplicationIDIsOnlyShown(t *testing.T) {
	r, err := Encode(&Message{Body: []byte("b"), GroupID: "g", DeduplicationID: "d", Deduplicated: true, DelaySeconds: -1})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		record          Record
		shown, compared string
	}{
		"delivered":   {r, "d", ""},
		"dead letter": {Moved(r, Provenance{FIFO: true, MessageID: "m", DeduplicationID: "moved"}), "moved", "moved"},
		"redriven":    {Redriven(r, "new"), "new", "new"},
	} {
		m, problems := Encodings{}.Decode(c.record)
		if h := Peek(c.record); problems > 0 || m.DeduplicationID != c.shown || h.DeduplicationID != c.compared {
			t.Errorf("%s: shown %q, compared %q, %d problems", name, m.DeduplicationID, h.DeduplicationID, problems)
		}
	}
}

// YDB deduplicates by the public item. It would drop a copy if another message of the target had the same ID.
func TestCopyInAStandardQueueKeepsItsDeduplicationIDPrivate(t *testing.T) {
	original := Record{Codec: Raw, Metadata: []Item{{keyDeduplication, []byte("d")}}}

	for kind, copied := range map[string]Record{"dead letter": Moved(original, Provenance{}), "replay": Redriven(original, "")} {
		if copied.text(keyDeduplication) != "" || copied.text(keyPrivateDeduplication) != "d" {
			t.Errorf("the %s has the metadata %q", kind, copied.Metadata)
		}
	}
}

package codec

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
)

func TestMergeHeaders(t *testing.T) {
	headers := headersOf([]Item{
		{"type", []byte("order")},
		{"app:tenant", []byte("acme")},
		{keyPartition, []byte("1")},
		{"count", []byte("hidden")},
		{"gone", []byte("1")},
		{"__TypeId__", []byte{0}},
		{"type", []byte("invoice")},
		{"gone", nil},
		{keyStamp, []byte("1:1")},
	})
	stored := slices.Clone(headers)
	received, searched := headers.Merge([]Attribute{{"count", "Number", []byte("7")}})

	if got, want := fmt.Sprintf("%s", received), "[{count Number 7} {__TypeId__ Binary \x00} {type String invoice}]"; got != want {
		t.Errorf("receivers get %q, want %q", got, want)
	}
	want := slices.Concat(received, []Attribute{{"app:tenant", "String", []byte("acme")}, {"gone", "String", nil}})
	if !reflect.DeepEqual(searched, want) {
		t.Errorf("searches see %q, want %q", searched, want)
	}
	if !reflect.DeepEqual(headers, stored) {
		t.Error("the headers were reordered")
	}
}

// Topic API readers of a copy find its headers in the metadata whenever there is room for them.
func TestHeadersStayOutOfEnvelopesIfTheyFit(t *testing.T) {
	attributes := []Attribute{{"a", "String", sized("", 4000).Value}}
	headers := Headers{sized("b", 200)}
	if r := WithAttributes(Record{Codec: Raw}, attributes, headers); r.Codec != Envelope || !reflect.DeepEqual(r.Metadata, []Item(headers)) {
		t.Errorf("beside large attributes, the record has codec %d and the metadata %.20q", r.Codec, r.Metadata)
	}

	trace := sized(keyTraceHeader, 50)
	original := Record{Codec: Raw, Metadata: []Item{sized("b", 4000), trace}}
	dead := Moved(original, Provenance{MessageID: "id", SourceARN: "arn"})
	if indexOf(dead.Metadata, "b") >= 0 || indexOf(dead.Items(), "b") < 0 || indexOf(dead.Metadata, trace.Key) < 0 {
		t.Errorf("the dead letter has the metadata %.20q, and in all %.20q", dead.Metadata, dead.Items())
	}
	if back := Redriven(dead, ""); back.Codec != Raw || indexOf(back.Metadata, "b") < 0 {
		t.Errorf("the redriven message has codec %d and the metadata %.20q", back.Codec, back.Metadata)
	}
}

// Moving the attributes back would take the room that the copy's recipient needs.
func TestRedriveKeepsAnEnvelopeOfAttributes(t *testing.T) {
	original := WithAttributes(Record{Codec: Raw}, []Attribute{{"a", "String", sized("", 4000).Value}}, nil)
	if back := Redriven(Moved(original, Provenance{MessageID: "id", SourceARN: "arn"}), ""); original.Codec != Raw || back.Codec != Envelope {
		t.Errorf("the original has codec %d, and the redriven message %d", original.Codec, back.Codec)
	}
}

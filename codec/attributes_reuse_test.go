package codec

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDecodeReusingEqualsDecode(t *testing.T) {
	t.Parallel()
	item := func(names ...string) Item {
		var list []Attribute
		for _, name := range names {
			list = append(list, Attribute{Name: name, DataType: "String", Value: []byte("of " + name + "!")})
		}
		return Item{Key: keyAttributes, Value: appendAttributes(nil, list)}
	}
	records := [][]Item{
		nil,
		{item("a", "b")},
		{item("b", "a", "c", "d", "e")},
		{item("a", "a")},
		{item("a", "")},
		{item("a", "\x00")},
		{item(), item("c")},
		{item("a", "b"), item("c", "d")},
		{item("a"), {Key: "header", Value: []byte("h")}},
	}

	for i, earlier := range records {
		for j, items := range records {
			spare, _ := Encodings{}.Decode(Record{Metadata: earlier})
			want, wantProblems := Encodings{}.Decode(Record{Metadata: items})
			got, problems := Encodings{}.DecodeReusing(Record{Metadata: items}, spare.Attributes)
			if diff := cmp.Diff(want, got); diff != "" || problems != wantProblems {
				t.Errorf("record %d after record %d has %d problems, want %d (-want +got):\n%s", j, i, problems, wantProblems, diff)
			}
		}
	}
}

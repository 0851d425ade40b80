package codec

import (
	"math"
	"testing"
)

func TestStampIsStoredAndDoesNotMove(t *testing.T) {
	t.Parallel()
	for _, want := range []Stamp{{}, {Incarnation: 7, Generation: 255}, {Incarnation: math.MaxUint64, Generation: math.MaxUint64}} {
		r, err := EncodeStamped(&Message{Body: []byte("b"), GroupID: "g", DeduplicationID: "d"}, &want)
		if got, ok := StampOf(r); err != nil || !ok || got != want {
			t.Errorf("stored %+v, %t, %v; want %+v", got, ok, err, want)
		}
		for _, moved := range []Record{Moved(r, Provenance{FIFO: true}), Redriven(r, "new")} {
			if _, ok := StampOf(moved); ok {
				t.Errorf("%+v was copied to another queue", want)
			}
		}
	}
}

func TestStampFormat(t *testing.T) {
	t.Parallel()
	stampOf := func(value string) (Stamp, bool) {
		return StampOf(Record{Metadata: []Item{{Key: "__sqs_stamp", Value: []byte(value)}}})
	}
	if got, _ := stampOf("1f:a0"); got != (Stamp{Incarnation: 31, Generation: 160}) {
		t.Errorf("1f:a0 was parsed as %+v", got)
	}
	for _, value := range []string{"", "1", "1:", ":1", "-1:1", "1:2:3", "1:g", "1:10000000000000000"} {
		if got, ok := stampOf(value); ok {
			t.Errorf("%q was parsed as %+v", value, got)
		}
	}
}

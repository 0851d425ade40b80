package codec

import "testing"

func TestCheckedIsStoredAndDoesNotMove(t *testing.T) {
	t.Parallel()
	checkedOf := func(r Record) Checked {
		for _, item := range r.Metadata {
			if c := ParseChecked(item.Key, item.Value); c.Valid {
				return c
			}
		}
		return Checked{}
	}
	for _, want := range []Checked{{}, {Valid: true}, {Partition: 7, Offset: MaxCheckedOffset, Valid: true}} {
		r, err := EncodeChecked(&Message{Body: []byte("b"), GroupID: "g", DeduplicationID: "d"}, want)
		if got := checkedOf(r); err != nil || got != want {
			t.Errorf("stored %+v, %v; want %+v", got, err, want)
		}
		if checkedOf(Moved(r, Provenance{FIFO: true})).Valid || checkedOf(Redriven(r, "new")).Valid {
			t.Errorf("%+v was copied to another queue", want)
		}
	}
}

func TestParseCheckedRejectsMalformedValues(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"", "1", "1:", ":1", "-1:1", "1:2:3", "1:999999999999999999"} {
		if got := ParseChecked(keyChecked, []byte(value)); got.Valid {
			t.Errorf("%q was parsed as %+v", value, got)
		}
	}
}

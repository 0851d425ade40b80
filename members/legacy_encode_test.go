package members

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"
	"testing"
)

var id = ID{0xa0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}

const idHex = "a00102030405060708090a0b0c0d0e0f"

// The bytes are those of FORMAT.md.
func TestBytesOfRecords(t *testing.T) {
	for _, c := range []struct {
		r    Record
		want string
	}{
		{
			Record{Kind: Join, Member: id, Name: "gw", Peer: "h:1", Protocols: Protocols{Min: 1, Max: 2}},
			"0101" + idHex + "00000001" + "00000002" + "026777" + "03683a31",
		},
		{
			Record{Kind: Beat, Member: id, Name: "gw", Peer: "h:1", Protocols: Protocols{Min: 1, Max: 2}},
			"0102" + idHex + "00000001" + "00000002" + "026777" + "03683a31",
		},
		{Record{Kind: Leave, Member: id}, "0103" + idHex},
		{Record{Kind: Expel, Member: id, Last: 258}, "0104" + idHex + "0000000000000102"},
		{Record{Kind: Expel, Member: id, Last: Ask}, "0104" + idHex + "ffffffffffffffff"},
	} {
		b, err := c.r.Append(nil)
		if err != nil || hex.EncodeToString(b) != c.want {
			t.Errorf("%+v: %x, %v, want %s", c.r, b, err, c.want)
		}
		if got, err := Decode(b); err != nil || got != c.r {
			t.Errorf("%s: %+v, %v", c.want, got, err)
		}
		for n := range b {
			if _, err := Decode(b[:n]); !errors.Is(err, ErrFormat) {
				t.Errorf("%s cut to %d bytes: %v", c.want, n, err)
			}
		}
		if _, err := Decode(append(b, 0)); !errors.Is(err, ErrFormat) {
			t.Errorf("%s with a byte more: %v", c.want, err)
		}
	}
}

func TestRecordsThatCannotBeWritten(t *testing.T) {
	for _, r := range []Record{
		{},
		{Kind: Expel + 1},
		{Kind: Join, Name: strings.Repeat("n", MaxName+1)},
		{Kind: Join, Peer: strings.Repeat("p", MaxPeer+1)},
	} {
		if b, err := r.Append(nil); err == nil || len(b) > 0 {
			t.Errorf("kind %d: %x, %v", r.Kind, b, err)
		}
	}
}

func TestOtherFormatsAreRejected(t *testing.T) {
	b, _ := Record{Kind: Beat, Member: id}.Append(nil)
	for at, value := range map[int]byte{0: format + 1, 1: byte(Expel) + 1} {
		other := bytes.Clone(b)
		other[at] = value
		if _, err := Decode(other); !errors.Is(err, ErrFormat) {
			t.Errorf("%x: %v", other, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for k := Join; k <= Expel; k++ {
		b, _ := Record{Kind: k, Member: id, Name: "gw", Peer: "h:1", Last: 7}.Append(nil)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := Decode(b)
		if err != nil {
			return
		}
		if again, err := r.Append(nil); err != nil || !bytes.Equal(again, b) {
			t.Fatalf("%x is read as %+v, which is %x, %v", b, r, again, err)
		}
	})
}

package packed

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/tinylib/msgp/msgp"
)

// Everything that the library writes round-trips, at any length.
func TestReads(t *testing.T) {
	t.Parallel()
	many := make(map[string]any)
	for i := range 70_000 {
		many[strconv.Itoa(i)] = i
	}
	data, err := msgp.AppendIntf(nil, []any{
		true, nil,
		[]int64{0, -1, -33, -129, math.MinInt32, math.MinInt64, 127, 128},
		[]uint64{0, 200, 1 << 15, 1 << 31, math.MaxUint64},
		1.5, float32(2.5), time.Unix(1<<33, 5), complex64(1),
		map[string]any{"a": make([]string, 20)},
		[]string{"", "a", strings.Repeat("b", 31), strings.Repeat("b", 32), strings.Repeat("c", 300), strings.Repeat("d", 70_000)},
		[][]byte{{}, {1}, make([]byte, 300), make([]byte, 70_000)},
		make([]int64, 70_000), many,
	})
	if err != nil {
		t.Fatal(err)
	}
	var out msgp.Raw
	if err := Unmarshal(data, &out); err != nil || !bytes.Equal(out, data) {
		t.Errorf("%d of %d bytes were read: %v", len(out), len(data), err)
	}
	for cut := range min(len(data), 2000) {
		if err := check(data[:cut]); !errors.Is(err, errLengths) {
			t.Fatalf("cut at %d: %v", cut, err)
		}
	}
}

func TestRejects(t *testing.T) {
	t.Parallel()
	for data, want := range map[string]error{
		"":                          errLengths,
		"\xdd\xff\xff\xff\xff":      errLengths,
		"\xdf\xff\xff\xff\xff":      errLengths,
		"\xdc\x00\x02\x01":          errLengths,
		"\xc6\xff\xff\xff\xff":      errLengths,
		"\xc9\xff\xff\xff\xff\x01":  errLengths,
		"\x91\xdb\x00\x00\x00\x02a": errLengths,
		"\xc1":                      errType,
		"\xdd\x00\x10\x00\x00" + strings.Repeat("\xc0", 1<<20): errMany,
	} {
		if err := Unmarshal([]byte(data), new(msgp.Raw)); !errors.Is(err, want) {
			t.Errorf("%.20q: %v, want %v", data, err, want)
		}
	}
}

// The library also rejects every message in which check finds an invalid length.
func FuzzCheck(f *testing.F) {
	f.Add([]byte("\x81\xa1a\x92\x01\xc4\x01b"))
	f.Add([]byte("\xd6\xff\x00\x00\x00\x01"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) > 1000 || check(data) == nil {
			return
		}
		if _, err := msgp.Skip(data); err == nil { // Skip follows the lengths without allocating
			t.Errorf("%x is a message", data)
		}
	})
}

package operator

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"
)

func TestPositionsAreCompactAndSurviveTheirToken(t *testing.T) {
	for step, maxBytes := range map[int64]int{1: 30, 2: 1400, 5000: 2700} {
		list := []Position{{Partition: 7, Offset: 0}}
		for i := range int64(MaxMessageLimit - 1) {
			list = append(list, Position{Offset: 1<<30 - i*step})
		}
		want := NewPositions(1<<63, list)
		token := want.String()
		got, err := ParsePositions(token)
		if err != nil || got.Incarnation != want.Incarnation || !slices.Equal(got.List, want.List) {
			t.Errorf("step %d: got %d positions, %v", step, len(got.List), err)
		}
		if len(token) > maxBytes+8 {
			t.Errorf("step %d: the token has %d bytes", step, len(token))
		}
		if _, err := ParsePositions(token[:len(token)-4]); err == nil {
			t.Errorf("step %d: a truncated token is accepted", step)
		}
	}
}

func FuzzParsePositions(f *testing.F) {
	f.Add([]byte{1, 0, 2, 3, 5, 8})
	f.Add([]byte{1, 0, 2, 1, 0xe8, 7, 1, 0xe8, 7}) // two runs of 1000
	f.Add([]byte{1, 0, 9})
	f.Fuzz(func(t *testing.T, raw []byte) {
		raw = binary.BigEndian.AppendUint32(slices.Clone(raw), crc32.ChecksumIEEE(raw))
		p, err := ParsePositions(base64.RawURLEncoding.EncodeToString(raw))
		if err != nil {
			return
		}
		again, err := ParsePositions(p.String())
		if err != nil || len(p.List) > MaxMessageLimit || !slices.Equal(again.List, p.List) {
			t.Errorf("%v became %v, %v", p, again, err)
		}
	})
}

package codec

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
	"testing"
)

// A content size of 0 means that the size is unknown. Up to v4.1.30, a reused writer of pierrec/lz4 declared it for any data.
func TestLZ4DeclaredContentSize(t *testing.T) {
	const (
		magicAndFlags = "\x04\x22\x4d\x18\x68\x40"
		storedBlock   = "\x05\x00\x00\x80hello"
		endMark       = "\x00\x00\x00\x00"
	)
	for _, tc := range []struct {
		size           uint64
		headerChecksum byte
		want           string
		wantErr        error
	}{
		{0, 0x05, "hello", nil},
		{5, 0x61, "hello", nil},
		{4, 0xcd, "", ErrCorrupted},
	} {
		frame := binary.LittleEndian.AppendUint64([]byte(magicAndFlags), tc.size)
		frame = append(frame, tc.headerChecksum)
		frame = append(frame, storedBlock+endMark...)

		got, err := Decode(base64.StdEncoding.EncodeToString(frame), encodingLZ4)
		if string(got) != tc.want || !errors.Is(err, tc.wantErr) {
			t.Errorf("declared size %d: got %q and %v, want %q and %v", tc.size, got, err, tc.want, tc.wantErr)
		}
	}
}

func TestLZ4EmptyLegacyFrames(t *testing.T) {
	const block = "\x03\x00\x00\x00\x20hi"
	magics := func(n int) string { return strings.Repeat(lz4LegacyMagic, n) }
	// A frame with one uncompressed block of 8,000 bytes.
	asContent := "\x04\x22\x4d\x18\x60\x40\x82" + "\x40\x1f\x00\x80" + magics(2000) + "\x00\x00\x00\x00"

	for name, tc := range map[string]struct {
		stored, want string
		wantErr      error
	}{
		"at the limit":       {magics(1024) + block + magics(1024) + block, "hihi", nil},
		"above the limit":    {magics(1025) + block, "", ErrCorrupted},
		"after a block":      {magics(1) + block + magics(1025), "", ErrCorrupted},
		"as a block's bytes": {asContent, magics(2000), nil},
	} {
		got, err := Decode(base64.StdEncoding.EncodeToString([]byte(tc.stored)), encodingLZ4)
		if string(got) != tc.want || !errors.Is(err, tc.wantErr) {
			t.Errorf("%s: got %d bytes and %v, want %d bytes and %v", name, len(got), err, len(tc.want), tc.wantErr)
		}
	}
}

package receipt

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/dchest/siphash"
)

const testIncarnation = 1<<63 + 7

func TestReceiptRoundTrip(t *testing.T) {
	for _, r := range []Receipt{
		{Partition: 0, Offset: 0, Receives: 1, Time: 1},
		{Partition: 9, Offset: 1 << 60, Receives: 4095, Time: 1 << 22},
		{Shard: 15, Partition: 9, Offset: 3, Receives: 1, Time: 1},
	} {
		got, err := Parse(r.Handle(testIncarnation), fixedKey(testIncarnation))
		if err != nil || got != r || ShardOf(r.Handle(testIncarnation)) != r.Shard {
			t.Errorf("parse(%v) = %v, %v", r, got, err)
		}
	}
}

func TestReceiptRejectsGarbage(t *testing.T) {
	good := Receipt{Partition: 1, Offset: 5, Receives: 1, Time: 1}.Handle(testIncarnation)
	for i := range good {
		bad := []byte(good)
		if bad[i] == 'A' {
			bad[i] = 'B'
		} else {
			bad[i] = 'A'
		}
		if got, err := Parse(string(bad), fixedKey(testIncarnation)); !errors.Is(err, ErrInvalid) {
			t.Errorf("character %d changed: %v, %v", i, got, err)
		}
	}
	for _, handle := range []string{"", "garbage", "AQ", good + "=", good + "A", " " + good, good[:7] + "\r\n" + good[7:]} {
		if _, err := Parse(handle, fixedKey(testIncarnation)); !errors.Is(err, ErrInvalid) {
			t.Errorf("%q: error %v", handle, err)
		}
	}
}

// A client cannot turn its handle into that of another message, even with a valid checksum, because
// the handle does not reveal the key.
func TestReceiptCannotBeForged(t *testing.T) {
	const own = 0x0123456789abcdef
	given := Receipt{Partition: 1, Offset: 5, Receives: 1, Time: 1}
	raw, err := base64.RawURLEncoding.DecodeString(given.Handle(own))
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range [][]byte{{0x01, 0x23, 0x45, 0x67}, {0x89, 0xab, 0xcd, 0xef}, {0xef, 0xcd, 0xab, 0x89}} {
		if bytes.Contains(raw, part) {
			t.Errorf("the handle %x has a part of the incarnation", raw)
		}
	}
	body := slices.Clone(raw[:len(raw)-macBytes-crc32.Size])
	body[2]++ // the next offset
	for _, mac := range []uint64{binary.BigEndian.Uint64(raw[len(body):]), siphash.Hash(0, 0, body), siphash.Hash(0, receiptKey, body), uint64(checksum(body))} {
		forged := binary.BigEndian.AppendUint64(slices.Clone(body), mac)
		forged = binary.BigEndian.AppendUint32(forged, checksum(forged))
		if _, err := Parse(base64.RawURLEncoding.EncodeToString(forged), fixedKey(own)); !errors.Is(err, ErrOtherQueue) {
			t.Errorf("the forged handle %x: %v", forged, err)
		}
	}
	if _, err := Parse(given.Handle(own), fixedKey(own+2)); !errors.Is(err, ErrOtherQueue) {
		t.Errorf("a handle of another queue: %v", err)
	}
}

func BenchmarkReceipt(b *testing.B) {
	r := Receipt{Partition: 3, Offset: 1 << 20, Receives: 1, Time: 7}
	for b.Loop() {
		if _, err := Parse(r.Handle(testIncarnation), fixedKey(testIncarnation)); err != nil {
			b.Fatal(err)
		}
	}
}

func FuzzReceipt(f *testing.F) {
	f.Add(Receipt{Partition: 1, Offset: 5, Receives: 1, Time: 1}.Handle(testIncarnation))
	f.Add("garbage")
	f.Fuzz(func(t *testing.T, handle string) {
		r, err := Parse(handle, fixedKey(testIncarnation))
		if err == nil && r.Handle(testIncarnation) != handle {
			t.Errorf("%q parses to %v, whose handle is %q", handle, r, r.Handle(testIncarnation))
		}
	})
}

func fixedKey(key uint64) func(partition, offset int64) uint64 {
	return func(int64, int64) uint64 { return key }
}

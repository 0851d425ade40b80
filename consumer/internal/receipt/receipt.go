package receipt

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"strings"

	"github.com/dchest/siphash"
)

// Receipt is what a receipt handle holds. Its text is base64url of
//
//	version u8 | partition uv | offset uv | receives uv | time uv | mac u64 | crc32c u32
//
// big endian, uv = unsigned varint. The MAC is SipHash-2-4 of the preceding bytes, keyed with the queue's incarnation, an ID
// that changes when the queue is recreated. Every gateway knows the incarnation from the catalog and no client does, so a
// handle is valid for one incarnation of one queue and cannot be forged. For a message that was written after a restore,
// the key is the incarnation XOR the ID of that restore. The checksum distinguishes another queue's handle from garbage.
//
// That is version 2, which belongs to shard 0. In version 3, the shard follows the version as a u8.
type Receipt struct {
	Shard     int
	Partition int64
	Offset    int64
	Receives  uint32
	// Time is when the message was received, in ms since the epoch. It tells a receive from an undone one with the same
	// count. Earlier releases ignore this field, and their handles have a journal epoch in it.
	Time int64
}

// HasTime reports whether r.Time is a time. Journal epochs have at most 23 bits.
func (r Receipt) HasTime() bool { return r.Time >= 1<<23 }

// UndoPrefix turns a handle into a request to undo its receive, and perhaps to pause its message.
// No handle contains a colon.
const UndoPrefix = "uncounted:"

// The errors of Parse.
var (
	ErrInvalid    = errors.New("receipt handle is not valid")
	ErrOtherQueue = errors.New("receipt handle belongs to another queue")
)

const (
	receiptVersion        = 2
	shardedReceiptVersion = 3
	macBytes              = 8
	// receiptKey is the constant half of the MAC key. The other half is the queue's incarnation ID, and the constant
	// separates this use of that ID from its other uses.
	receiptKey = 0x7371732072637074
)

// Handle encodes the receipt with the key of its message.
func (r Receipt) Handle(key uint64) string {
	b := make([]byte, 0, 48)
	if r.Shard == 0 {
		b = append(b, receiptVersion)
	} else {
		b = append(b, shardedReceiptVersion, byte(r.Shard))
	}
	b = binary.AppendUvarint(b, uint64(r.Partition))
	b = binary.AppendUvarint(b, uint64(r.Offset))
	b = binary.AppendUvarint(b, uint64(r.Receives))
	b = binary.AppendUvarint(b, uint64(r.Time))
	b = binary.BigEndian.AppendUint64(b, siphash.Hash(key, receiptKey, b))
	b = binary.BigEndian.AppendUint32(b, checksum(b))
	return base64.RawURLEncoding.EncodeToString(b)
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// ShardOf returns the shard that a receipt handle names, without verifying the handle. It may have [UndoPrefix].
func ShardOf(handle string) int {
	handle = strings.TrimPrefix(handle, UndoPrefix)
	var b [3]byte
	if n, _ := base64.RawURLEncoding.Decode(b[:], []byte(handle[:min(len(handle), 4)])); n < 2 || b[0] != shardedReceiptVersion {
		return 0
	}
	return int(b[1])
}

// Parse decodes a handle. keyOf returns the key of a message of the queue. Parse fails with ErrInvalid
// or ErrOtherQueue.
func Parse(handle string, keyOf func(partition, offset int64) uint64) (Receipt, error) {
	if len(handle) > 128 {
		return Receipt{}, ErrInvalid
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(handle)
	if err != nil || len(b) < 1+4+macBytes+crc32.Size {
		return Receipt{}, ErrInvalid
	}
	if b[0] != receiptVersion && b[0] != shardedReceiptVersion {
		return Receipt{}, ErrInvalid
	}

	// The checksum is verified before the MAC, so that a corrupt handle is not reported as that of another queue.
	sum := binary.BigEndian.Uint32(b[len(b)-crc32.Size:])
	b = b[:len(b)-crc32.Size]
	if checksum(b) != sum {
		return Receipt{}, ErrInvalid
	}
	body, mac := b[:len(b)-macBytes], binary.BigEndian.Uint64(b[len(b)-macBytes:])

	var fields [4]uint64
	shard, rest := 0, body[1:]
	if body[0] == shardedReceiptVersion {
		shard, rest = int(rest[0]), rest[1:]
	}
	for i := range fields {
		v, n := binary.Uvarint(rest)
		if n <= 0 {
			return Receipt{}, ErrInvalid
		}
		fields[i] = v
		rest = rest[n:]
	}
	inRange := max(fields[0], fields[1], fields[3]) <= 1<<62 && fields[2] <= 1<<31
	if len(rest) != 0 || !inRange {
		return Receipt{}, ErrInvalid
	}

	r := Receipt{
		Shard:     shard,
		Partition: int64(fields[0]),
		Offset:    int64(fields[1]),
		Receives:  uint32(fields[2]),
		Time:      int64(fields[3]),
	}
	key := keyOf(r.Partition, r.Offset)
	if siphash.Hash(key, receiptKey, body) != mac {
		return Receipt{}, ErrOtherQueue
	}
	if r.Handle(key) != handle { // the base64 decoder ignores line breaks
		return Receipt{}, ErrInvalid
	}
	return r, nil
}

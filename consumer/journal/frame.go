package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"sqsgate/consumer/lease"
	"sqsgate/internal/format"
)

// ErrCorrupt is wrapped by every error about records that cannot be decoded or are out of
// sequence.
var ErrCorrupt = errors.New("journal is corrupt")

const (
	magic0 = 0x5A
	magic1 = 0x4A

	headerBytes = 4 + 8 // magic, version, type, incarnation
	crcBytes    = 4

	// maxChunk is the size of a snapshot chunk; a record stays below 512 KiB.
	maxChunk = 512<<10 - 256
)

// The versions of a record. The older ones are named for what they lack.
const (
	withoutIDs    = 1 // deduplication IDs
	withoutDelays = 2 // delayed messages
	latestVersion = byte(format.Latest)
)

type recordType uint8

const (
	typeOps      recordType = 1
	typeEpoch    recordType = 2
	typeSnapshot recordType = 3
)

// Key identifies the journal records of one data partition, which is a partition of the queue's own topic.
type Key struct {
	Incarnation uint64
	Partition   int64
}

// record is one decoded record. Its type decides which of the fields ops, owner and chunk is set.
type record struct {
	typ   recordType
	key   Key
	epoch int64
	lsn   uint64
	wall  int64

	version byte // set by decode

	ops   []lease.Op
	owner string

	snapshot   uint64
	chunk      uint64
	chunks     uint64
	chunkBytes []byte
}

func (r *record) encode() []byte {
	b := make([]byte, 0, 64+24*len(r.ops)+len(r.chunkBytes)+len(r.owner))
	b = append(b, magic0, magic1, latestVersion, byte(r.typ))
	b = binary.BigEndian.AppendUint64(b, r.key.Incarnation)
	b = binary.AppendUvarint(b, uint64(r.key.Partition))
	b = binary.AppendUvarint(b, uint64(r.epoch))
	b = binary.AppendUvarint(b, r.lsn)
	b = binary.AppendUvarint(b, uint64(r.wall))
	switch r.typ {
	case typeOps:
		b = appendOps(b, r.ops, r.wall)
	case typeEpoch:
		b = binary.AppendUvarint(b, uint64(len(r.owner)))
		b = append(b, r.owner...)
	case typeSnapshot:
		b = binary.AppendUvarint(b, r.snapshot)
		b = binary.AppendUvarint(b, r.chunk)
		b = binary.AppendUvarint(b, r.chunks)
		b = append(b, r.chunkBytes...)
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// decode reads one record. The chunk of a snapshot aliases b.
func decode(b []byte) (*record, error) {
	if len(b) < headerBytes+crcBytes || b[0] != magic0 || b[1] != magic1 {
		return nil, fmt.Errorf("%w: not a journal record", ErrCorrupt)
	}
	body, sum := b[:len(b)-crcBytes], binary.BigEndian.Uint32(b[len(b)-crcBytes:])
	if crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)) != sum {
		return nil, fmt.Errorf("%w: checksum of a record does not match", ErrCorrupt)
	}

	// The version is checked after the checksum, so that corruption is not reported as a need to upgrade.
	if b[2] > latestVersion {
		return nil, fmt.Errorf("%w: record version %d needs a newer sqsgate (this one reads up to version %d); upgrade instead of resetting the journal", ErrCorrupt, b[2], latestVersion)
	}
	if b[2] < withoutIDs {
		return nil, fmt.Errorf("%w: unsupported record version %d", ErrCorrupt, b[2])
	}

	r := &record{typ: recordType(b[3]), version: b[2]}
	r.key.Incarnation = binary.BigEndian.Uint64(b[4:])
	d := decoder{b: body[headerBytes:]}
	r.key.Partition = int64(d.uvarint())
	r.epoch = int64(d.uvarint())
	r.lsn = d.uvarint()
	r.wall = int64(d.uvarint())

	switch r.typ {
	case typeOps:
		r.ops = d.ops(r.wall)
	case typeEpoch:
		r.owner = string(d.bytes(d.uvarint()))
	case typeSnapshot:
		r.snapshot = d.uvarint()
		r.chunk = d.uvarint()
		r.chunks = d.uvarint()
		r.chunkBytes = d.b
		d.b = nil
	default:
		return nil, fmt.Errorf("%w: unknown record type %d", ErrCorrupt, r.typ)
	}

	if d.bad || len(d.b) != 0 {
		return nil, fmt.Errorf("%w: record of type %d has a malformed body", ErrCorrupt, r.typ)
	}
	return r, nil
}

// appendOps encodes ops. Each offset is stored as the difference from the previous one, and most times as the difference
// from the record's wall-clock time, which keeps the varints short.
func appendOps(dst []byte, ops []lease.Op, wall int64) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(ops)))

	last := int64(0)
	for _, op := range ops {
		dst = append(dst, byte(op.Kind))
		dst = binary.AppendVarint(dst, op.Offset-last)
		last = op.Offset

		switch op.Kind {
		case lease.OpLease:
			dst = binary.AppendUvarint(dst, uint64(op.Count))
			dst = binary.AppendVarint(dst, op.Time-wall)
			dst = binary.AppendVarint(dst, op.Deadline-wall)
		case lease.OpDelete, lease.OpDeleteAhead:
			dst = binary.AppendUvarint(dst, uint64(op.Count))
		case lease.OpVisible:
			if op.Deadline == 0 {
				dst = append(dst, 0)
				continue
			}
			dst = append(dst, 1)
			dst = binary.AppendVarint(dst, op.Deadline-wall)
		case lease.OpMove, lease.OpDeadLetter, lease.OpMoveAhead:
			dst = binary.AppendUvarint(dst, op.Sequence)
			dst = binary.AppendUvarint(dst, op.Target)
		case lease.OpMoved:
			dst = binary.AppendUvarint(dst, op.Sequence)
		case lease.OpUnmoved, lease.OpHide:
			dst = binary.AppendVarint(dst, op.Deadline-wall)
		case lease.OpAttempt:
			dst = binary.AppendUvarint(dst, uint64(op.Count))
			dst = binary.AppendVarint(dst, op.Time-wall)
			dst = appendOptionalHash(dst, op.Hash)
		case lease.OpDuplicate:
			dst = binary.AppendUvarint(dst, uint64(op.Count))
			dst = binary.AppendVarint(dst, op.Time-wall)
		case lease.OpCursor, lease.OpCursorEnd:
			dst = binary.AppendUvarint(dst, op.Target)
		case lease.OpInherit, lease.OpCursorTime:
			dst = binary.AppendUvarint(dst, op.Target)
			dst = binary.AppendVarint(dst, op.Time-wall)
		case lease.OpAncestorDuplicate:
			dst = binary.AppendUvarint(dst, op.Target)
			dst = binary.AppendUvarint(dst, uint64(op.Count))
			dst = binary.AppendVarint(dst, op.Time-wall)
		case lease.OpID, lease.OpBacklogID:
			dst = binary.AppendVarint(dst, op.Time-wall)
			dst = append(dst, op.Hash[:lease.IDBytes]...)
		case lease.OpDelay:
			dst = binary.AppendUvarint(dst, uint64(op.Count))
			dst = binary.AppendVarint(dst, op.Time-wall)
			dst = binary.AppendVarint(dst, op.Deadline-op.Time)
			dst = appendOptionalHash(dst, op.Hash)
		case lease.OpPurge, lease.OpReturn:
		}
	}
	return dst
}

// appendOptionalHash appends a byte that tells whether the hash is set, and then the hash if it is.
func appendOptionalHash(dst []byte, hash lease.Hash) []byte {
	if hash == (lease.Hash{}) {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	return append(dst, hash[:]...)
}

// decoder reads varints from b and remembers whether one was malformed.
type decoder struct {
	b   []byte
	bad bool
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.bad = true
		d.b = nil
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) varint() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.bad = true
		d.b = nil
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) byte() byte {
	if len(d.b) == 0 {
		d.bad = true
		return 0
	}
	c := d.b[0]
	d.b = d.b[1:]
	return c
}

func (d *decoder) bytes(n uint64) []byte {
	if n > uint64(len(d.b)) {
		d.bad = true
		return nil
	}
	s := d.b[:n]
	d.b = d.b[n:]
	return s
}

func (d *decoder) ops(wall int64) []lease.Op {
	n := d.uvarint()
	if n > uint64(len(d.b)) { // every op takes more than a byte
		d.bad = true
		return nil
	}

	ops := make([]lease.Op, 0, n)
	last := int64(0)
	for range n {
		op := lease.Op{Kind: lease.OpKind(d.byte())}
		op.Offset = last + d.varint()
		last = op.Offset

		switch op.Kind {
		case lease.OpLease:
			op.Count = int64(d.uvarint())
			op.Time = wall + d.varint()
			op.Deadline = wall + d.varint()
		case lease.OpDelete, lease.OpDeleteAhead:
			op.Count = int64(d.uvarint())
		case lease.OpVisible:
			if d.byte() != 0 {
				op.Deadline = wall + d.varint()
			}
		case lease.OpMove, lease.OpDeadLetter, lease.OpMoveAhead:
			op.Sequence = d.uvarint()
			op.Target = d.uvarint()
		case lease.OpMoved:
			op.Sequence = d.uvarint()
		case lease.OpUnmoved, lease.OpHide:
			op.Deadline = wall + d.varint()
		case lease.OpAttempt:
			op.Count = int64(d.uvarint())
			op.Time = wall + d.varint()
			if d.byte() != 0 {
				copy(op.Hash[:], d.bytes(uint64(len(op.Hash))))
			}
		case lease.OpDuplicate:
			op.Count = int64(d.uvarint())
			op.Time = wall + d.varint()
		case lease.OpCursor, lease.OpCursorEnd:
			op.Target = d.uvarint()
		case lease.OpInherit, lease.OpCursorTime:
			op.Target = d.uvarint()
			op.Time = wall + d.varint()
		case lease.OpAncestorDuplicate:
			op.Target = d.uvarint()
			op.Count = int64(d.uvarint())
			op.Time = wall + d.varint()
		case lease.OpID, lease.OpBacklogID:
			op.Time = wall + d.varint()
			copy(op.Hash[:], d.bytes(lease.IDBytes))
		case lease.OpDelay:
			op.Count = int64(d.uvarint())
			op.Time = wall + d.varint()
			op.Deadline = op.Time + d.varint()
			if d.byte() != 0 {
				copy(op.Hash[:], d.bytes(uint64(len(op.Hash))))
			}
		case lease.OpPurge, lease.OpReturn:
		default:
			d.bad = true
		}

		if d.bad {
			return nil
		}
		ops = append(ops, op)
	}
	return ops
}

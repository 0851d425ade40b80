package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// Item is a key with a value: metadata of a message or of its write session.
type Item struct {
	Key   string
	Value []byte
}

// Message is one stored message. A Message and everything it points to is
// immutable once it has been handed to a Batch or returned from a read.
type Message struct {
	Offset    int64
	SeqNo     int64
	WrittenMs int64 // write time on the server, Unix milliseconds; decreases within a partition only at a ClockStep
	// Creation time as the producer gave it: Unix seconds and nanoseconds.
	CreatedSec       int64
	CreatedNano      int32
	Codec            int32
	UncompressedSize int64
	Producer         string
	SessionMeta      []Item // metadata of the write session
	Items            []Item // metadata of the message
	Data             []byte
}

// recordVersion starts every message value.
const recordVersion = 1

var errRecord = errors.New("malformed message record")

// MemorySize is roughly what the message occupies in memory, in bytes.
func (m *Message) MemorySize() int {
	return 176 + len(m.Producer) + len(m.Data) + itemsSize(m.Items) + itemsSize(m.SessionMeta)
}

func itemsSize(items []Item) (n int) {
	for i := range items {
		n += 40 + len(items[i].Key) + len(items[i].Value)
	}
	return n
}

func itemsLen(items []Item) int {
	n := protowire.SizeVarint(uint64(len(items)))
	for i := range items {
		n += protowire.SizeBytes(len(items[i].Key))
		n += protowire.SizeBytes(len(items[i].Value))
	}
	return n
}

// encodedLen is the exact length that appendTo appends.
func (m *Message) encodedLen() int {
	return 1 + protowire.SizeVarint(uint64(m.SeqNo)) + protowire.SizeVarint(uint64(m.WrittenMs)) +
		protowire.SizeVarint(protowire.EncodeZigZag(m.CreatedSec)) + protowire.SizeVarint(uint64(uint32(m.CreatedNano))) +
		protowire.SizeVarint(uint64(uint32(m.Codec))) + protowire.SizeVarint(uint64(m.UncompressedSize)) +
		protowire.SizeBytes(len(m.Producer)) +
		itemsLen(m.SessionMeta) + itemsLen(m.Items) + len(m.Data)
}

func appendItems(dst []byte, items []Item) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(items)))
	for i := range items {
		dst = protowire.AppendString(dst, items[i].Key)
		dst = protowire.AppendBytes(dst, items[i].Value)
	}
	return dst
}

// appendTo appends the record; the offset lives in the key.
func (m *Message) appendTo(dst []byte) []byte {
	dst = append(dst, recordVersion)
	dst = binary.AppendUvarint(dst, uint64(m.SeqNo))
	dst = binary.AppendUvarint(dst, uint64(m.WrittenMs))
	dst = binary.AppendUvarint(dst, protowire.EncodeZigZag(m.CreatedSec))
	dst = binary.AppendUvarint(dst, uint64(uint32(m.CreatedNano)))
	dst = binary.AppendUvarint(dst, uint64(uint32(m.Codec)))
	dst = binary.AppendUvarint(dst, uint64(m.UncompressedSize))
	dst = protowire.AppendString(dst, m.Producer)
	dst = appendItems(dst, m.SessionMeta)
	dst = appendItems(dst, m.Items)
	return append(dst, m.Data...)
}

// cursor reads a record sequentially. It keeps the first error.
type cursor struct {
	rest []byte
	err  error
}

func (c *cursor) uvarint() uint64 {
	if c.err != nil {
		return 0
	}
	v, n := binary.Uvarint(c.rest)
	if n <= 0 {
		c.err = errRecord
		return 0
	}
	c.rest = c.rest[n:]
	return v
}

func (c *cursor) bytes() []byte {
	n := c.uvarint()
	if c.err != nil {
		return nil
	}
	if n > uint64(len(c.rest)) {
		c.err = errRecord
		return nil
	}
	out := c.rest[:n:n]
	c.rest = c.rest[n:]
	return out
}

// text reads a string. If that equals known, the previous message's value, it returns known to save an
// allocation.
func (c *cursor) text(known string) string {
	if b := c.bytes(); string(b) != known {
		return string(b)
	}
	return known
}

// items reads a list of items. It reuses the keys of before, the previous message's items, where they are equal.
func (c *cursor) items(before []Item, l *itemSlab) []Item {
	n := c.uvarint()
	if c.err != nil || n == 0 {
		return nil
	}
	// An item takes at least two bytes, so a larger count means corruption. The check prevents a huge
	// allocation.
	if n > uint64(len(c.rest)/2) {
		c.err = errRecord
		return nil
	}
	items := l.take(int(n))
	for i := range items {
		known := ""
		if i < len(before) {
			known = before[i].Key
		}
		items[i].Key = c.text(known)
		items[i].Value = c.bytes()
	}
	return items
}

// itemSlab allocates slices of items from shared arrays.
type itemSlab struct {
	free []Item
	size int // size of the next slab; slabs grow
}

const slabItems = 128

func (l *itemSlab) take(n int) []Item {
	if n > len(l.free) {
		l.size = min(max(2*l.size, n), max(slabItems, n))
		l.free = make([]Item, l.size)
	}
	items := l.free[:n:n]
	l.free = l.free[n:]
	return items
}

// decoder reads messages that have the same lifetime. They share allocations, and consecutive messages share
// equal strings.
type decoder struct {
	free  []Message
	size  int // size of the next slab of messages; slabs grow
	items itemSlab
	last  *Message
}

const slabMessages = 32

func (d *decoder) decode(offset int64, value []byte) (*Message, error) {
	if len(d.free) == 0 {
		d.size = min(2*d.size+1, slabMessages)
		d.free = make([]Message, d.size)
	}
	m := &d.free[0]
	if d.last == nil {
		d.last = m // empty
	}
	if err := d.read(m, offset, value); err != nil {
		return nil, err
	}
	d.last = m
	d.free = d.free[1:]
	return m, nil
}

func (d *decoder) read(m *Message, offset int64, value []byte) error {
	if len(value) == 0 {
		return fmt.Errorf("%w: empty", errRecord)
	}
	if value[0] != recordVersion {
		return fmt.Errorf("%w: version %d", errRecord, value[0])
	}
	c := cursor{rest: value[1:]}
	m.Offset = offset
	m.SeqNo = int64(c.uvarint())
	m.WrittenMs = int64(c.uvarint())
	m.CreatedSec = protowire.DecodeZigZag(c.uvarint())
	m.CreatedNano = int32(uint32(c.uvarint()))
	m.Codec = int32(uint32(c.uvarint()))
	m.UncompressedSize = int64(c.uvarint())
	m.Producer = c.text(d.last.Producer)
	m.SessionMeta = c.items(d.last.SessionMeta, &d.items)
	m.Items = c.items(d.last.Items, &d.items)
	if c.err != nil {
		return c.err
	}
	m.Data = c.rest
	return nil
}

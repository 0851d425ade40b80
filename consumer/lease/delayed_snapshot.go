package lease

import "encoding/binary"

// The ways to encode the message group of a range of delayed messages.
const (
	delayNoGroup = iota // the messages have no group
	delayNamed          // the group's hash follows
	delaySame           // the group is that of the previous range
	// delayNumbered + i refers to the i-th group that was encoded with delayNamed, counted from 0. It needs the latest
	// snapshot version.
	delayNumbered
)

// delayEncoder encodes a snapshot's delay section: ranges of messages with their sent time, due time and group.
type delayEncoder struct {
	all bool // see eachRecorded

	body  []byte
	runs  uint64
	named map[Hash]uint64 // the number assigned to each group
	// These fields describe the previously encoded range.
	end, sent, delay int64
	group            Hash

	large []int64 // the offsets of the large messages
}

func (e *delayEncoder) put(run Op) {
	if run.Count == 0 {
		return
	}
	e.runs++
	e.body = binary.AppendUvarint(e.body, uint64(run.Offset-e.end))
	e.body = binary.AppendUvarint(e.body, uint64(run.Count))
	e.putGroup(run.Hash)
	e.body = binary.AppendVarint(e.body, run.Time-e.sent)
	e.body = binary.AppendVarint(e.body, run.Deadline-run.Time-e.delay)
	e.end = run.Offset + run.Count
	e.sent = run.Time
	e.delay = run.Deadline - run.Time
	e.group = run.Hash
}

func (e *delayEncoder) putGroup(group Hash) {
	switch group {
	case Hash{}:
		e.body = append(e.body, delayNoGroup)
		return
	case e.group:
		e.body = append(e.body, delaySame)
		return
	}
	if number, ok := e.named[group]; ok {
		e.body = binary.AppendUvarint(e.body, delayNumbered+number)
		return
	}
	e.body = append(e.body, delayNamed)
	e.body = append(e.body, group[:]...)
	e.named[group] = uint64(len(e.named))
}

// appendDelays encodes the delayed messages, and the other messages whose metadata the snapshot stores. The leading count is
// 0 if the delays are unknown, and otherwise the number of ranges plus one.
func (m *Machine) appendDelays(dst []byte, e *delayEncoder) []byte {
	if m.unknownDelays {
		return binary.AppendUvarint(dst, 0)
	}
	e.named = make(map[Hash]uint64)
	var run Op
	m.eachDelayed(e.all, func(offset, sent, due int64, group Hash) {
		if m.sizes.isLarge(offset) {
			e.large = append(e.large, offset)
		}
		next := Op{Kind: OpDelay, Offset: offset, Count: 1, Time: sent, Deadline: due, Hash: group}
		if run.Count == 0 || !run.absorb(next) {
			e.put(run)
			run = next
		}
	})
	e.put(run)
	return append(binary.AppendUvarint(dst, e.runs+1), e.body...)
}

// appendSizes encodes the sizes of the large messages at the ascending offsets.
func (m *Machine) appendSizes(dst []byte, offsets []int64) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(offsets)))
	var end int64
	for _, offset := range offsets {
		known := m.sizes.large[offset]
		size := uint64(known.bytes) << 1
		if known.immovable {
			size |= 1
		}
		dst = binary.AppendUvarint(dst, uint64(offset-end))
		dst = binary.AppendUvarint(dst, size)
		end = offset + 1
	}
	return dst
}

func (m *Machine) restoreSizes(d *decoder) {
	var end int64
	for n := d.count(); n > 0 && !d.bad; n-- {
		offset := end + d.uvarint(maxOffset)
		size := d.uvarint(maxOffset)
		end = offset + 1
		if d.check(validOffset(offset)) {
			m.sizes.note(Message{Offset: offset, Size: size >> 1, Immovable: size&1 != 0}, m.cfg.MaxBytes)
		}
	}
}

func (m *Machine) restoreDelays(d *decoder, base int64, version snapshotVersion) {
	var named []Hash // stays empty in snapshot versions that do not refer to groups by number
	end := base
	var sent, delay int64
	var group Hash
	total := int64(0)
	n := d.uvarint(uint64(len(d.rest)) + 1)
	if n == 0 {
		return
	}
	m.unknownDelays = false
	for left := n - 1; left > 0 && !d.bad; left-- {
		offset := end + d.uvarint(maxOffset)
		count := d.uvarint(maxDelays)
		total += count
		switch code := d.uvarint(delaySame + uint64(len(named))); code {
		case delayNoGroup:
			group = Hash{}
		case delayNamed:
			group = d.hash()
			d.check(group != Hash{})
			if version > withoutSizes {
				named = append(named, group)
			}
		case delaySame:
			d.check(group != Hash{})
		default:
			group = named[code-delayNumbered]
		}
		sent += d.varint()
		delay += d.varint()
		end = offset + count
		validRun := count > 0 && total <= maxDelays && end <= maxOffset
		if d.check(validRun && validTime(sent) && validTime(sent+delay)) {
			m.ahead.delays.add(offset, count, sent, sent+delay, group)
		}
	}
}

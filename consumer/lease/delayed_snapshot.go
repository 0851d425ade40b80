package lease

import "encoding/binary"

// The encodings of the group in a run of delayed messages.
const (
	delayNoGroup = iota // there is none
	delayNamed          // its hash follows
	delaySame           // same as in the previous run
)

// appendDelays encodes the delayed messages. The count is 0 if they are unknown, and otherwise
// the number of runs plus one.
func (m *Machine) appendDelays(dst []byte, base int64) []byte {
	if m.unknownDelays {
		return binary.AppendUvarint(dst, 0)
	}
	runs := uint64(1)
	var body []byte
	end := base
	var sent, delay int64
	var group Hash
	var run Op
	put := func() {
		if run.Count == 0 {
			return
		}
		runs++
		body = binary.AppendUvarint(body, uint64(run.Offset-end))
		body = binary.AppendUvarint(body, uint64(run.Count))
		switch run.Hash {
		case Hash{}:
			body = append(body, delayNoGroup)
		case group:
			body = append(body, delaySame)
		default:
			body = append(body, delayNamed)
			body = append(body, run.Hash[:]...)
		}
		body = binary.AppendVarint(body, run.Time-sent)
		body = binary.AppendVarint(body, run.Deadline-run.Time-delay)
		end = run.Offset + run.Count
		sent = run.Time
		delay = run.Deadline - run.Time
		group = run.Hash
	}
	m.eachDelayed(func(offset, sent, due int64, group Hash) {
		next := Op{Kind: OpDelay, Offset: offset, Count: 1, Time: sent, Deadline: due, Hash: group}
		if run.Count == 0 || !run.absorb(next) {
			put()
			run = next
		}
	})
	put()
	return append(binary.AppendUvarint(dst, runs), body...)
}

func (m *Machine) restoreDelays(d *decoder, base int64) {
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
		switch d.uvarint(delaySame) {
		case delayNoGroup:
			group = Hash{}
		case delayNamed:
			group = d.hash()
			d.check(group != Hash{})
		case delaySame:
			d.check(group != Hash{})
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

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
	end, sent, delay, group := base, int64(0), int64(0), Hash{}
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
			body = append(append(body, delayNamed), run.Hash[:]...)
		}
		body = binary.AppendVarint(body, run.Time-sent)
		body = binary.AppendVarint(body, run.Deadline-run.Time-delay)
		end, sent, delay, group = run.Offset+run.Count, run.Time, run.Deadline-run.Time, run.Hash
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
	end, sent, delay, group := base, int64(0), int64(0), Hash{}
	total := int64(0)
	n := d.uvarint(uint64(len(d.rest)) + 1)
	if n == 0 {
		return
	}
	m.unknownDelays = false
	for n--; n > 0 && !d.bad; n-- {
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
		if d.check(count > 0 && total <= maxDelays && end <= maxOffset && sent >= 0 && sent <= maxTime && sent+delay >= 0 && sent+delay <= maxTime) {
			m.ahead.delays.add(offset, count, sent, sent+delay, group)
		}
	}
}

package lease

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

// ErrSnapshot is wrapped by the error that Restore returns for a corrupt snapshot.
var ErrSnapshot = errors.New("corrupt snapshot")

// maxStates bounds the messages that have a state in a snapshot, so that a few bytes cannot exhaust memory. It is far
// above any Config.Window.
const maxStates = 1 << 21

// maxDelays bounds the delayed messages of a snapshot so that a few bytes cannot exhaust memory.
const maxDelays = 1 << 26

// Restore loads a Snapshot into an empty machine. After an error the machine is empty again.
func (m *Machine) Restore(snapshot []byte) error {
	if m.loaded || m.cursor != 0 || len(m.ahead.states) > 0 {
		return fmt.Errorf("restoring a snapshot: %w", errLoaded)
	}
	if err := m.restore(snapshot); err != nil {
		*m = *New(m.cfg)
		return fmt.Errorf("restoring a snapshot of %d bytes: %w", len(snapshot), err)
	}
	return nil
}

func (m *Machine) restore(snapshot []byte) error {
	body := len(snapshot) - crc32.Size
	if body < 1 {
		return fmt.Errorf("%w: too short", ErrSnapshot)
	}
	if crc32.Checksum(snapshot[:body], crcTable()) != binary.LittleEndian.Uint32(snapshot[body:]) {
		return fmt.Errorf("%w: checksum", ErrSnapshot)
	}

	// The version is checked after the checksum, so that corruption is not reported as a need to upgrade.
	version := snapshotVersion(snapshot[0])
	if version > latestSnapshot {
		return fmt.Errorf("%w: version %d needs a newer sqsgate", ErrSnapshot, version)
	}
	if version < withoutAncestors {
		return fmt.Errorf("%w: version %d", ErrSnapshot, version)
	}

	// The sections have no tags, so their order must be that of Machine.snapshot.
	d := decoder{rest: snapshot[1:body]}
	base := d.uvarint(maxOffset)
	m.cursor = base
	m.purged = d.uvarint(maxOffset)
	m.moves.next = uint64(d.uvarint(maxOffset))
	d.check(m.moves.next > 0)
	d.runs(base, m.ahead.dead.add)
	m.restoreStates(&d, base)
	m.restoreAttempts(&d)
	m.restoreDuplicates(&d)
	m.restoreTargets(&d)

	// Each later version has added sections at the end.
	if version != withoutAncestors {
		m.restoreAncestors(&d)
		m.restoreDeadLetters(&d)
	}
	m.unknownIDs = m.cfg.FIFO
	if version > withoutIDs {
		m.restoreIDs(&d)
	}
	m.unknownDelays = !m.cfg.FIFO
	if version > withoutDelays {
		m.restoreDelays(&d, base, version)
	}
	if version > withoutAncestorIDs {
		m.restoreAncestorIDs(&d)
	}
	if version > withoutBacklog {
		m.restoreBacklog(&d)
	}
	if version > withoutCheckpoint {
		m.checkpoint.restore(&d)
	}
	if version > withoutDeparted {
		d.runs(0, func(from, to int64) { m.departed = append(m.departed, span{from, to}) })
	}
	if version > withoutCursorTimes {
		m.checkpoint.restoreTimes(&d)
	}
	if version > withoutSizes {
		m.restoreSizes(&d)
	}

	// The decoder remembers corruption, so one check covers all sections.
	d.check(len(d.rest) == 0)
	if d.bad {
		return fmt.Errorf("%w: contents", ErrSnapshot)
	}
	m.skip(m.cursor)
	return nil
}

// runs decodes the output of appendRuns.
func (d *decoder) runs(base int64, add func(from, to int64)) {
	end := base
	for n := d.count(); n > 0 && !d.bad; n-- {
		from := end + d.uvarint(maxOffset)
		count := d.uvarint(maxOffset)
		end = from + count
		if d.check(count > 0 && end <= maxOffset) {
			add(from, end)
		}
	}
}

func (m *Machine) restoreStates(d *decoder, base int64) {
	end := base
	var first int64
	for n := d.count(); n > 0 && !d.bad; n-- {
		s := d.state(end, first)
		end, first = s.offset+s.count, s.first
		if s.receives > 0 { // Only a receive proves that the message was loaded. An operator's edit does not.
			m.markChecked(end)
		}
		if d.bad || !d.check(int64(len(m.ahead.states))+s.count <= maxStates) {
			return
		}

		for offset := s.offset; offset < end; offset++ {
			n := m.state(offset)
			if !d.check(n != 0) {
				return
			}
			x := &m.nodes.nodes[n]
			x.receives = s.receives
			x.first = s.first
			x.last = s.last
			x.at = s.at
			if s.forced {
				x.flags |= nodeForced
			}
			switch s.class {
			case classHeld:
				x.status = hiddenStatus(s.at)
				if !s.forced {
					x.recoverPause()
				}
			case classMove:
				x.status = moving
				m.moves.queue = append(m.moves.queue, move{sequence: uint64(s.at), offset: offset})
			}
		}
	}

	// The states are in offset order, but the moves must be resumed in sequence order.
	queue := m.moves.queue
	slices.SortFunc(queue, func(a, b move) int { return int(int64(a.sequence) - int64(b.sequence)) })
	for i, v := range queue {
		ascending := i == 0 || v.sequence > queue[i-1].sequence
		d.check(v.sequence > 0 && v.sequence < m.moves.next && ascending)
	}
}

func (m *Machine) restoreAttempts(d *decoder) {
	var end, at int64
	for n := d.count(); n > 0 && !d.bad; n-- {
		h := d.hash()
		at += d.varint()
		if !d.check(h != (Hash{}) && m.attempts.byHash[h] == 0 && validTime(at)) {
			return
		}
		id := m.attempts.begin(h, at)
		count := d.uvarint(maxStates)
		d.check(count > 0)
		for ; count > 0 && !d.bad; count-- {
			offset := end + d.offsetDelta()
			x := m.ahead.states[offset]
			if !d.check(x != 0 && m.nodes.nodes[x].status == leased && m.nodes.nodes[x].attempt == 0) {
				return
			}
			m.bind(id, offset, x)
			end = offset + 1
		}
	}
}

func (m *Machine) restoreDuplicates(d *decoder) {
	m.markChecked(d.uvarint(maxOffset))
	m.dups.restore(d)
}

func (m *Machine) restoreAncestors(d *decoder) {
	n := d.uvarint(uint64(len(d.rest)) + 1)
	if n == 0 {
		return
	}
	m.ancestors.inherited = true
	before := int64(-1)
	for left := n - 1; left > 0 && !d.bad; left-- {
		partition := d.uvarint(maxOffset)
		purged := d.uvarint(maxOffset)
		last := d.uvarint(maxTime)
		if !d.check(partition > before) {
			return
		}
		m.ancestors.update(partition, purged, last, m.cfg.DeduplicationWindow)
		m.ancestors.find(partition).dups.restore(d)
		before = partition
	}
}

func (s *duplicates) restore(d *decoder) {
	var end, at int64
	for n := d.count(); n > 0 && !d.bad; n-- {
		from := end + d.uvarint(maxOffset)
		count := d.uvarint(maxOffset)
		end = from + count
		at += d.varint()
		if d.check(count > 0 && end <= maxOffset && validTime(at)) {
			s.add(from, end, at)
		}
	}
}

func (m *Machine) restoreTargets(d *decoder) {
	var sequence uint64
	for n := d.count(); n > 0 && !d.bad; n-- {
		step := uint64(d.uvarint(maxOffset))
		target := uint64(d.uvarint(math.MaxUint64))
		sequence += step
		i, found := m.moves.find(sequence)
		if !d.check(found && step > 0 && target != 0) {
			return
		}
		m.moves.queue[i].target = target
	}
}

func (m *Machine) restoreDeadLetters(d *decoder) {
	var sequence uint64
	for n := d.uvarint(uint64(len(d.rest))); n > 0 && !d.bad; n-- {
		step := uint64(d.uvarint(maxOffset))
		sequence += step
		i, found := m.moves.find(sequence)
		if !d.check(found && step > 0 && m.moves.queue[i].target != 0) {
			return
		}
		m.moves.queue[i].deadLetter = true
	}
}

func (m *Machine) restoreIDs(d *decoder) {
	n := d.uvarint(uint64(len(d.rest)) + 1)
	if n == 0 {
		return
	}
	m.unknownIDs = false
	var end, at int64
	for left := n - 1; left > 0 && !d.bad; left-- {
		h := d.id()
		offset := end + d.offsetDelta()
		end = offset + 1
		at += d.varint()
		valid := d.check(h != (Hash{}) && validOffset(offset) && validTime(at))
		if valid && m.cfg.FIFO {
			m.seen.Add(h, at, 0, offset)
		}
	}
}

func (m *Machine) restoreAncestorIDs(d *decoder) {
	n := d.uvarint(uint64(len(d.rest)) + 1)
	if n == 0 {
		return
	}
	m.ancestors.unread = false
	var end, at int64
	for left := n - 1; left > 0 && !d.bad; left-- {
		h := d.id()
		partition := d.uvarint(maxIndexPartition - 1)
		offset := end + d.offsetDelta()
		end = offset + 1
		at += d.varint()
		valid := h != (Hash{}) && validOffset(offset) && validTime(at)
		if d.check(valid && m.ancestors.find(partition) != nil) {
			m.seen.Add(h, at, partition+1, offset)
		}
	}
}

// decoder reads a snapshot. Once it has found corruption, every value is 0.
type decoder struct {
	rest []byte
	bad  bool
}

func (d *decoder) check(ok bool) bool {
	d.bad = d.bad || !ok
	return ok
}

func (d *decoder) uvarint(limit uint64) int64 {
	v, n := binary.Uvarint(d.rest)
	if d.bad || !d.check(n > 0 && v <= limit) {
		return 0
	}
	d.rest = d.rest[n:]
	return int64(v)
}

func (d *decoder) varint() int64 {
	return unzigzag(uint64(d.uvarint(4 * maxTime)))
}

// offsetDelta reads the difference of two offsets.
func (d *decoder) offsetDelta() int64 { return unzigzag(uint64(d.uvarint(4 * maxOffset))) }

func (d *decoder) hash() (h Hash) {
	if d.check(len(d.rest) >= len(h)) {
		d.rest = d.rest[copy(h[:], d.rest):]
	}
	return h
}

// id reads the stored prefix of a deduplication ID's hash.
func (d *decoder) id() (h Hash) {
	if d.check(len(d.rest) >= IDBytes) {
		d.rest = d.rest[copy(h[:IDBytes], d.rest):]
	}
	return h
}

// count reads how many entries follow, each of at least two bytes.
func (d *decoder) count() int64 { return d.uvarint(uint64(len(d.rest)) / 2) }

func (d *decoder) state(end, first int64) state {
	s := state{offset: end + d.uvarint(maxOffset)}
	head := d.uvarint(maxOffset)
	s.count = head >> classBits
	s.class = uint64(head & classMask)
	s.forced = head&forcedFlag != 0
	s.receives = uint16(d.uvarint(maxReceives))
	s.first = first + d.varint()
	s.last = s.first + d.varint()
	if s.class == classMove {
		s.at = d.uvarint(maxOffset)
	} else if at := d.uvarint(4*maxTime + 1); at > 0 {
		s.at = s.last + unzigzag(uint64(at-1))
		d.check(validTime(s.at))
	}
	d.check(s.count > 0 && s.count <= maxStates)
	d.check(s.offset <= maxOffset && s.class <= classMove)
	d.check(s.class != classMove || s.count == 1)
	d.check(s.class != classLease || s.receives > 0)
	d.check(validTime(s.first) && validTime(s.last))
	return s
}

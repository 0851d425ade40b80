package lease

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
)

// With Config.PassThrough, a machine only deduplicates: each message is finished as it is loaded,
// and the caller keeps its own positions in the log. The machine journals those as a checkpoint.
// Because the caller may read any message above its lowest position again, the machine keeps the
// duplicates there for as long as that takes.

// spareDuplicates is the room for the duplicates in a read that is in flight when loading pauses.
const spareDuplicates = 1 << 17

// checkpoint is the caller's position: the head, and the cursors that are behind it.
type checkpoint struct {
	head    int64
	cursors map[uint64]int64
	times   map[uint64]int64 // of some of the cursors
}

func (c *checkpoint) apply(op Op) {
	switch {
	case op.Kind == OpCursorEnd:
		delete(c.cursors, op.Target)
		delete(c.times, op.Target)
	case op.Kind == OpCursorTime:
		c.setTime(op.Target, op.Time)
	case op.Target == 0:
		c.head = op.Offset
	case c.cursors == nil:
		c.cursors = map[uint64]int64{op.Target: op.Offset}
	default:
		c.cursors[op.Target] = op.Offset
	}
}

// setTime sets the time of a cursor, if that is listed.
func (c *checkpoint) setTime(id uint64, at int64) {
	if _, listed := c.cursors[id]; !listed {
		return
	}
	if c.times == nil {
		c.times = make(map[uint64]int64)
	}
	c.times[id] = at
}

// Checkpoint returns what SetCheckpoint recorded last. The map is a copy.
func (m *Machine) Checkpoint() (head int64, cursors map[uint64]int64) {
	return m.checkpoint.head, maps.Clone(m.checkpoint.cursors)
}

// SetCheckpoint journals a head and the cursors behind it, by IDs that are not 0. A journal may end
// after any op, so the ops list the cursors that fall behind before they advance the head, and only
// then end the cursors that have reached it.
func (m *Machine) SetCheckpoint(head int64, cursors map[uint64]int64) {
	c := &m.checkpoint
	set := func(op Op) {
		m.emit(op)
		c.apply(op)
	}
	for _, id := range slices.Sorted(maps.Keys(cursors)) {
		if offset, listed := c.cursors[id]; !listed || offset != cursors[id] {
			set(Op{Kind: OpCursor, Target: id, Offset: cursors[id]})
		}
	}
	if head != c.head {
		set(Op{Kind: OpCursor, Offset: head})
	}
	for _, id := range slices.Sorted(maps.Keys(c.cursors)) {
		if _, listed := cursors[id]; !listed {
			set(Op{Kind: OpCursorEnd, Target: id})
		}
	}
}

// CursorTimes returns the times of the listed cursors that have one. The map is a copy.
func (m *Machine) CursorTimes() map[uint64]int64 { return maps.Clone(m.checkpoint.times) }

// SetCursorTimes journals, for cursors that SetCheckpoint has listed, a time before which nothing from the
// cursor on was processed. A cursor only advances, so its time stays true until the next one is journaled.
// The ops need format level 5.
func (m *Machine) SetCursorTimes(times map[uint64]int64) {
	c := &m.checkpoint
	for _, id := range slices.Sorted(maps.Keys(times)) {
		if _, listed := c.cursors[id]; listed && times[id] > c.times[id] {
			m.emit(Op{Kind: OpCursorTime, Target: id, Time: times[id]})
			c.setTime(id, times[id])
		}
	}
}

// FreeDuplicates lets the machine forget the duplicates below an offset once they expire.
func (m *Machine) FreeDuplicates(below int64) { m.freeableBelow = max(m.freeableBelow, below) }

// ReleaseDuplicates lets the machine forget the duplicates below an offset once they expire.
//
// Deprecated: Use FreeDuplicates.
func (m *Machine) ReleaseDuplicates(below int64) { m.FreeDuplicates(below) }

// DuplicatesFull reports whether loading must pause until more duplicates are freed.
func (m *Machine) DuplicatesFull() bool {
	m.expireIDs(0)
	return m.cfg.PassThrough && len(m.dups.runs)-m.dups.head >= dedupCapacity-spareDuplicates
}

func (c *checkpoint) empty() bool { return c.head == 0 && len(c.cursors) == 0 }

func (c *checkpoint) append(dst []byte) []byte {
	return appendByID(binary.AppendUvarint(dst, uint64(c.head)), c.cursors)
}

func appendByID(dst []byte, values map[uint64]int64) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(values)))
	for _, id := range slices.Sorted(maps.Keys(values)) {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, id), uint64(values[id]))
	}
	return dst
}

func (c *checkpoint) restoreTimes(d *decoder) {
	for n := d.count(); n > 0 && !d.bad; n-- {
		id := uint64(d.uvarint(math.MaxUint64))
		c.setTime(id, d.uvarint(maxOffset))
	}
}

func (c *checkpoint) restore(d *decoder) {
	c.head = d.uvarint(maxOffset)
	for n := d.count(); n > 0 && !d.bad; n-- {
		id := uint64(d.uvarint(math.MaxUint64))
		offset := d.uvarint(maxOffset)
		if d.check(id != 0) {
			c.apply(Op{Kind: OpCursor, Target: id, Offset: offset})
		}
	}
}

package lease

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// BacklogID is the deduplication ID of a message that was sent but not yet read from the log. The machine only journals
// it, so that after a restart sends can be deduplicated without reading the backlog first.
type BacklogID struct {
	Hash   Hash
	Offset int64
	Time   int64 // of the acknowledgement, ms since the epoch
}

// backlog holds BacklogIDs in offset order, in 16 bytes each.
type backlog struct {
	entries []backlogEntry
	// Each entry stores its offset and time relative to these base values.
	offset, time int64
	dropped      int // entries that were cut off the front of the array
}

type backlogEntry struct {
	hash         [IDBytes]byte
	offset, time int32
}

func (b *backlog) at(i int) BacklogID {
	e := &b.entries[i]
	id := BacklogID{Offset: b.offset + int64(e.offset), Time: b.time + int64(e.time)}
	copy(id.Hash[:], e.hash[:])
	return id
}

// encode returns the entry of an ID, or false if the ID's offset or time is too far from the base values to fit in 32 bits.
func (b *backlog) encode(id BacklogID) (backlogEntry, bool) {
	e := backlogEntry{[IDBytes]byte(id.Hash[:]), int32(id.Offset - b.offset), int32(id.Time - b.time)}
	return e, b.offset+int64(e.offset) == id.Offset && b.time+int64(e.time) == id.Time
}

// rebase makes the offset and time of id the new base values, and drops the entries whose differences no longer fit in 32
// bits.
func (b *backlog) rebase(id BacklogID) {
	old := *b
	*b = backlog{offset: id.Offset, time: id.Time}
	for i := range old.entries {
		if e, ok := b.encode(old.at(i)); ok {
			b.entries = append(b.entries, e)
		}
	}
}

// add inserts an ID, and reports whether its offset was new.
func (b *backlog) add(id BacklogID) bool {
	e, ok := b.encode(id)
	if !ok {
		b.rebase(id)
		e, _ = b.encode(id)
	}
	// Sends complete nearly in offset order, so an insert shifts few entries.
	at, known := slices.BinarySearchFunc(b.entries, e, func(a, b backlogEntry) int { return cmp.Compare(a.offset, b.offset) })
	if known {
		return false
	}
	if len(b.entries) == cap(b.entries) {
		b.dropped = 0 // the insert moves the entries to a new array
	}
	b.entries = slices.Insert(b.entries, at, e)
	return true
}

// dropFirst removes the first entry. The array is replaced once most of it is unused.
func (b *backlog) dropFirst() {
	b.entries = b.entries[1:]
	b.dropped++
	if b.dropped > len(b.entries) {
		b.entries = append([]backlogEntry(nil), b.entries...)
		b.dropped = 0
	}
}

// NoteBacklog journals the deduplication IDs of sent messages that have not been checked for duplicates yet (see CheckedUpTo).
// It sorts ids.
func (m *Machine) NoteBacklog(ids []BacklogID) {
	slices.SortFunc(ids, func(a, b BacklogID) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, id := range ids {
		id.Hash = id.Hash.short()
		if m.addBacklog(id) {
			m.emit(Op{Kind: OpBacklogID, Offset: id.Offset, Time: id.Time, Hash: id.Hash})
		}
	}
}

// Backlog returns the IDs from NoteBacklog whose messages have not been checked for duplicates yet, in offset order. It may
// omit IDs that are older than the deduplication window.
func (m *Machine) Backlog() []BacklogID {
	m.trimBacklog(m.now)
	ids := slices.Grow([]BacklogID(nil), len(m.backlog.entries))
	for i := range m.backlog.entries {
		ids = append(ids, m.backlog.at(i))
	}
	return ids
}

// addBacklog stores the deduplication ID of an unloaded message, and reports whether it did.
func (m *Machine) addBacklog(id BacklogID) bool {
	m.trimBacklog(id.Time)
	if !m.cfg.FIFO || id.Hash == (Hash{}) {
		return false
	}
	if id.Offset < m.CheckedUpTo() || len(m.backlog.entries) >= dedupCapacity {
		return false
	}
	return m.backlog.add(id)
}

// trimBacklog drops the leading IDs that have expired at now, or whose messages have been checked for duplicates.
func (m *Machine) trimBacklog(now int64) {
	for len(m.backlog.entries) > 0 {
		if id := m.backlog.at(0); id.Offset >= m.CheckedUpTo() && now-id.Time < m.cfg.DeduplicationWindow {
			return
		}
		m.backlog.dropFirst()
	}
}

// IDs returns the number of deduplication IDs in memory, for both loaded and unloaded messages. It first frees the
// obsolete IDs from NoteBacklog.
func (m *Machine) IDs() int {
	m.trimBacklog(m.now)
	return m.seen.Len() + len(m.backlog.entries)
}

func (m *Machine) appendBacklog(dst []byte) []byte {
	m.trimBacklog(m.now)
	n := len(m.backlog.entries)
	dst = slices.Grow(binary.AppendUvarint(dst, uint64(n)), n*(IDBytes+2))
	var end, last int64
	for i := range n {
		id := m.backlog.at(i)
		dst = append(dst, id.Hash[:IDBytes]...)
		dst = binary.AppendUvarint(dst, uint64(id.Offset-end))
		dst = binary.AppendVarint(dst, id.Time-last)
		end, last = id.Offset+1, id.Time
	}
	return dst
}

func (m *Machine) restoreBacklog(d *decoder) {
	var end, last int64
	for n := d.count(); n > 0 && !d.bad; n-- {
		id := BacklogID{Hash: d.id(), Offset: end + d.uvarint(maxOffset), Time: last + d.varint()}
		end, last = id.Offset+1, id.Time
		if d.check(id.Offset <= maxOffset && id.Time >= 0 && id.Time <= maxTime) {
			m.addBacklog(id)
		}
	}
}

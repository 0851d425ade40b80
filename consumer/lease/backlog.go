package lease

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// BacklogID is the deduplication ID that a send reported for a message that is stored but not
// yet loaded. The machine does not use it to detect duplicates. It lets the next partition owner
// accept sends without reading the message first.
type BacklogID struct {
	Hash   Hash
	Offset int64
	Time   int64 // of the acknowledgement, ms since the epoch
}

// NoteBacklog journals the IDs of messages at or above Judged. It sorts ids.
func (m *Machine) NoteBacklog(ids []BacklogID) {
	slices.SortFunc(ids, func(a, b BacklogID) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, id := range ids {
		if id.Hash = id.Hash.short(); m.addBacklog(id) {
			m.emit(Op{Kind: OpBacklogID, Offset: id.Offset, Time: id.Time, Hash: id.Hash})
		}
	}
}

// Backlog returns the noted IDs from Judged on, by offset; it may lack those that are older
// than the deduplication window. It is valid until the next call of the machine.
func (m *Machine) Backlog() []BacklogID {
	m.trimBacklog(m.now)
	return m.backlog
}

// addBacklog reports whether the id is kept.
func (m *Machine) addBacklog(id BacklogID) bool {
	m.trimBacklog(id.Time)
	if !m.cfg.FIFO || id.Hash == (Hash{}) || id.Offset < m.Judged() || len(m.backlog) >= dedupCapacity {
		return false
	}
	// Sends complete nearly in offset order, so an insert shifts few entries.
	at, known := slices.BinarySearchFunc(m.backlog, id.Offset, func(b BacklogID, offset int64) int { return cmp.Compare(b.Offset, offset) })
	if !known {
		m.backlog = slices.Insert(m.backlog, at, id)
	}
	return !known
}

// trimBacklog drops the leading IDs that are below Judged or have expired at now.
func (m *Machine) trimBacklog(now int64) {
	for len(m.backlog) > 0 && (m.backlog[0].Offset < m.Judged() || now-m.backlog[0].Time >= m.cfg.DeduplicationWindow) {
		if m.backlog = m.backlog[1:]; len(m.backlog) == 0 {
			m.backlog = nil
		}
	}
}

func (m *Machine) appendBacklog(dst []byte) []byte {
	ids := m.Backlog()
	dst = slices.Grow(binary.AppendUvarint(dst, uint64(len(ids))), len(ids)*(IDBytes+2))
	var end, last int64
	for _, id := range ids {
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

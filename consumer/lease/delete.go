package lease

// delete removes a message. A standard queue accepts any receipt handle that was issued for it. A FIFO queue accepts
// only the latest handle, and only while the message is in flight.
func (m *Machine) delete(offset int64, attempt uint32) Outcome {
	if attempt == 0 || offset < 0 {
		return Gone
	}

	n, s, ref := m.lookup(offset)
	if s == 0 {
		switch {
		case m.ahead.dead.has(offset):
			return Done
		case offset >= m.cursor:
			return Gone
		case m.cfg.Retention > 0:
			// Journal the delete although the message is gone. It may only have expired, and could then reappear after a restart
			// with a longer retention period.
			m.emit(Op{Kind: OpDelete, Offset: offset, Count: 1})
		}
		return Done
	}

	var receives uint32
	if n != 0 {
		receives = uint32(m.nodes.nodes[n].receives)
	}
	switch {
	case attempt > receives:
		return Gone
	case m.cfg.FIFO && (s != leased || attempt != receives):
		return Expired
	case s == moving:
		// The message is on its way to another queue. Reporting success would be wrong, because it returns if that queue rejects it.
		return Moving
	}

	m.emit(Op{Kind: OpDelete, Offset: offset, Count: 1})
	if ref != 0 {
		m.noteSuccess(ref)
		m.remove(ref)
		return Done
	}
	m.ahead.kill(m, offset, offset+1)
	m.skip(m.cursor)
	return Done
}

// purge removes every message with offset < upto. A message on its way to another queue is spared, because its write may
// be in progress; see dropObsoleteMoves for the exception.
func (m *Machine) purge(upto int64) {
	m.forgetAncestors()
	if upto <= m.purged {
		return
	}
	m.emit(Op{Kind: OpPurge, Offset: upto})
	m.purged = upto
	m.markChecked(upto)
	w := &m.window
	for id := w.order.first(); id != 0 && w.chunks[id].number<<chunkBits < upto; {
		c := w.chunks[id]
		next := c.next
		for bit, left := 0, c.live; left != 0; bit, left = bit+1, left>>1 {
			if left&1 == 0 || c.number<<chunkBits+int64(bit) >= upto {
				continue
			}
			if ref := refOf(id, bit); w.at(ref).status() != moving {
				m.remove(ref)
			}
		}
		id = next
	}
	m.purgeAhead(upto)
}

// purgeAhead purges the unloaded messages below upto, except those that are being moved.
func (m *Machine) purgeAhead(upto int64) {
	from := m.cursor
	for _, offset := range m.moves.offsets(from, upto) {
		m.ahead.kill(m, from, offset)
		from = offset + 1
	}
	m.ahead.kill(m, from, upto)
	m.skip(m.cursor)
}

package lease

// checkID records the deduplication ID of the next message. The first message with an ID is accepted, and later ones within
// the deduplication window are duplicates. counted means that the message is accepted, and that no purge has cleared its ID.
func (m *Machine) checkID(msg Message) (duplicate, counted bool) {
	if !m.cfg.FIFO {
		return false, false
	}
	switch {
	case msg.Deduplication == (Hash{}):
	case msg.Offset < m.checked && !m.unknownIDs:
		// The message was accepted before a restart, so the index already has its ID, possibly from a later message.
		counted = msg.Offset >= m.purged
	default:
		duplicate = !m.note(&msg)
		counted = !duplicate && msg.Offset >= m.purged
		if id := msg.Deduplication.short(); counted && msg.Offset >= m.checked && id != (Hash{}) {
			m.emit(Op{Kind: OpID, Offset: msg.Offset, Time: writeTime(msg.WriteTime), Hash: id})
		}
	}
	m.markChecked(msg.Offset + 1)
	return duplicate, counted
}

// markChecked records that all messages below offset have been checked for duplicates and delays.
func (m *Machine) markChecked(offset int64) { m.checked = max(m.checked, offset) }

// writeTime clamps a log timestamp to the range of an op.
func writeTime(ms int64) int64 { return min(max(ms, 0), maxTime) }

// expireIDs drops the deduplication state that is irrelevant to messages written at or after
// writeTime.
func (m *Machine) expireIDs(writeTime int64) {
	if m.cfg.FIFO {
		below := int64(maxOffset)
		if m.cfg.PassThrough {
			below = m.freeableBelow
		}
		m.dups.expire(writeTime, m.cfg.DeduplicationWindow, below, !m.cfg.PassThrough)
		m.ancestors.expire(writeTime)
	}
}

// KnowsIDs reports whether the machine has all deduplication IDs that an unloaded message could repeat. If not, the caller
// passes them to Seen and then calls IDsRead.
func (m *Machine) KnowsIDs() bool { return !m.unknownIDs }

// IDsUnknown records that the recovered ops lack deduplication IDs.
func (m *Machine) IDsUnknown() { m.unknownIDs = m.cfg.FIFO }

// IDsRead records that the unexpired deduplication IDs were all passed to Seen. This becomes durable with the next snapshot.
func (m *Machine) IDsRead() { m.unknownIDs = false }

// EachID calls visit, in offset order, for each deduplication ID of this partition that no purge has cleared. A hash that
// was restored from the journal has only its first IDBytes bytes, followed by zeros.
func (m *Machine) EachID(visit func(h Hash, at, offset int64)) {
	m.seen.Each(func(h Hash, at, partition, offset int64) {
		if partition == 0 && offset >= m.purged && h.short() != (Hash{}) {
			visit(h, at, offset)
		}
	})
}

// Idle declares that all unloaded messages will be written at or after the given time, and drops the deduplication IDs that
// have expired by then.
func (m *Machine) Idle(ms int64) {
	m.expireIDs(ms)
	m.seen.Purge(m.dups.written)
}

// Written returns the time against which deduplication IDs are expired: the latest write time or the latest argument of Idle.
func (m *Machine) Written() int64 { return m.dups.written }

// CheckedUpTo returns the offset below which all messages have been checked for duplicates.
func (m *Machine) CheckedUpTo() int64 { return max(m.checked, m.cursor) }

// Seen adds the deduplication ID of a message below the cursor. If KnowsIDs is false after a restart, call it in offset
// order for the messages in the deduplication window that precedes the first message to load. It reports whether the
// message was the first with its ID and was not purged.
func (m *Machine) Seen(h Hash, writeTime, offset int64) bool {
	m.expireIDs(writeTime)
	if !m.cfg.FIFO || h == (Hash{}) || m.dups.has(offset) {
		return false
	}
	return m.note(&Message{Offset: offset, WriteTime: writeTime, Deduplication: h}) && offset >= m.purged
}

// note reports whether the message is the first with its ID, and if so records the ID. A purge clears the IDs of the
// messages that it removes. A message that was checked before a restart and is not a known duplicate was the first with its
// ID, regardless of what the index holds now.
func (m *Machine) note(msg *Message) bool {
	if msg.Offset < m.purged {
		return true
	}
	if msg.Offset >= m.checked {
		if _, _, repeats := m.Original(msg); repeats {
			return false
		}
	}
	if !m.seen.Add(msg.Deduplication, msg.WriteTime, 0, msg.Offset) {
		m.unchecked++
	}
	return true
}

package lease

import "fmt"

// load takes the next message of the log into the window. A message below the
// cursor is known already; only its deduplication id may be news.
func (m *Machine) load(msg Message) {
	if msg.Offset > m.cursor {
		panic(fmt.Sprintf("lease: load of offset %d at cursor %d without a gap", msg.Offset, m.cursor))
	}
	if msg.Offset < m.cursor {
		if m.counted = false; m.unknownIDs {
			m.counted = m.Seen(msg.Deduplication, msg.WriteTime, msg.Offset)
		}
		return
	}
	m.counted = false
	m.expireIDs(msg.WriteTime)
	n := m.ahead.take(msg.Offset)
	if m.duplicate(msg) {
		m.emit(Op{Kind: OpDuplicate, Offset: msg.Offset, Count: 1, Time: writeTime(msg.WriteTime)})
		if !m.dups.add(msg.Offset, msg.Offset+1, writeTime(msg.WriteTime)) {
			m.unchecked++
		}
		m.skip(msg.Offset + 1)
		return
	}
	sent := msg.SentTime
	if sent == 0 {
		sent = msg.WriteTime
	}
	sent = min(max(sent, 0), maxTime)
	if m.expiredOnLoad(&msg, sent) && (n == 0 || m.nodes.nodes[n].status != moving) {
		if n != 0 {
			m.unbind(n)
			m.nodes.release(n)
		}
		m.skip(msg.Offset + 1)
		return
	}
	m.enter(msg, sent, n)
	m.skip(msg.Offset + 1)
}

// enter makes the record of a message that is alive; n is its journaled state.
func (m *Machine) enter(msg Message, sent int64, n uint32) {
	ref := m.window.add(msg.Offset)
	r := m.window.at(ref)
	m.sizes.note(msg, m.cfg.MaxBytes)
	m.expiry.note(sent)
	r.time = uint64(sent) << 8
	s := visible
	if n != 0 {
		x := &m.nodes.nodes[n]
		x.ref = ref
		r.node = n
		if s = x.status; s != moving && x.at <= m.now {
			s = visible
			m.unbind(n)
		}
	} else if due, journaled := m.dueAgain(msg); due > m.now {
		s = delayed
		switch {
		case m.cfg.FIFO:
			m.nodes.nodes[m.ensure(ref)].at = due
		case !journaled:
			m.noteDelay(msg, sent, due)
			fallthrough
		default:
			m.delay(ref, due)
		}
	}
	r.time |= uint64(s)
	if !m.cfg.FIFO {
		r.group = m.tenants.enter(msg.Group)
		m.delaysKnown(msg.Offset)
	}
	m.tally(r, s, 1)
	if m.cfg.FIFO {
		// A moving one comes into the list if the move is given up.
		if r.group = m.groups.get(msg.Group); s == moving {
			m.groups.all[r.group].moves++
		} else {
			m.link(r.group, ref)
		}
	}
	if m.cfg.FIFO && sent != msg.WriteTime {
		x := &m.nodes.nodes[m.ensure(ref)]
		if n == 0 {
			x.first, x.flags = msg.WriteTime, x.flags|nodeMoved
		} else {
			x.flags |= nodeWasMoved
		}
	}
	switch s {
	case visible:
		m.offer(ref)
	case moving:
		m.moves.loaded(m.nodes.nodes[n].at, ref)
	case leased, delayed, held, parked, statuses:
		if r.node == 0 {
			break // it is the chunk that has a timer
		}
		m.wheel.add(&m.nodes, r.node)
		if m.cfg.FIFO {
			m.updateReady(r.group)
		}
	}
}

// due is when a message without receives may first be handed out.
func (m *Machine) due(msg Message) int64 {
	delay := msg.Delay
	if m.cfg.FIFO || delay < 0 {
		delay = m.cfg.Delay
	}
	return min(msg.WriteTime+delay, maxTime)
}

// duplicate applies the deduplication rule to the next message: the first of an
// id counts, and for the window after it no other does.
func (m *Machine) duplicate(msg Message) bool {
	if !m.cfg.FIFO {
		return false
	}
	duplicate := false
	switch {
	case msg.Deduplication == (Hash{}):
	case msg.Offset < m.judged && !m.unknownIDs:
		// It was the first of its id, and the index holds it, or a later one.
		m.counted = msg.Offset >= m.purged
	default:
		duplicate = !m.note(msg.Deduplication, msg.WriteTime, msg.Offset)
		m.counted = !duplicate && msg.Offset >= m.purged
		if id := msg.Deduplication.short(); m.counted && msg.Offset >= m.judged && id != (Hash{}) {
			m.emit(Op{Kind: OpID, Offset: msg.Offset, Time: writeTime(msg.WriteTime), Hash: id})
		}
	}
	m.judge(msg.Offset + 1)
	return duplicate
}

// judge notes that the duplicates below offset are known, and the delayed messages.
// Every op but a purge and the end of a move names a message that was loaded.
func (m *Machine) judge(offset int64) { m.judged = max(m.judged, offset) }

// writeTime brings a time of the log into the range an op can have.
func writeTime(ms int64) int64 { return min(max(ms, 0), maxTime) }

// expireIDs drops what is known of ids that cannot matter to messages written from
// writeTime on.
func (m *Machine) expireIDs(writeTime int64) {
	if m.cfg.FIFO {
		m.dups.expire(writeTime, m.cfg.DeduplicationWindow)
		m.ancestors.expire(writeTime)
	}
}

// KnowsIDs tells whether the machine knows the ids that matter to what it will load. If
// not, the shell reads them with Seen and ends that with IDsRead.
func (m *Machine) KnowsIDs() bool { return !m.unknownIDs }

// IDsUnknown says that the ops of the replay tell of no ids.
func (m *Machine) IDsUnknown() { m.unknownIDs = m.cfg.FIFO }

// IDsRead says that all that matters was fed to Seen. It is durable with the next
// snapshot.
func (m *Machine) IDsRead() { m.unknownIDs = false }

// EachID hands the ids of this partition's messages to visit that count, in offset order. Of
// those that were restored the hash has IDBytes, and zeros.
func (m *Machine) EachID(visit func(h Hash, at, offset int64)) {
	m.seen.Each(func(h Hash, at, partition, offset int64) {
		if partition == 0 && offset >= m.purged && h.short() != (Hash{}) {
			visit(h, at, offset)
		}
	})
}

// Idle says that all messages which are still to be loaded will be written at or after ms: ids
// that cannot matter to them are forgotten.
func (m *Machine) Idle(ms int64) {
	m.expireIDs(ms)
	m.seen.Purge(m.dups.written)
}

// Written is the latest time for which ids were forgotten: that of the latest message, or
// Idle's.
func (m *Machine) Written() int64 { return m.dups.written }

// Judged is the offset behind the messages whose ids are known.
func (m *Machine) Judged() int64 { return max(m.judged, m.cursor) }

// Seen feeds the deduplication id of a message below the cursor, in offset
// order with the others. After a restart the shell of a machine that does not know its
// ids gives it the part of the log
// the deduplication window before the first message to load. It tells whether the
// id counts: the message was the first, and no purge has forgotten it.
func (m *Machine) Seen(h Hash, writeTime, offset int64) bool {
	m.expireIDs(writeTime)
	if !m.cfg.FIFO || h == (Hash{}) || m.dups.has(offset) {
		return false
	}
	return m.note(h, writeTime, offset) && offset >= m.purged
}

// note tells whether the message is the first of its id, and remembers it then.
// A purge forgets the ids of what it removed. A message that was judged before a
// restart, and is not known as a duplicate, was the first of its id, whatever the
// index can tell by now.
func (m *Machine) note(h Hash, writeTime, offset int64) bool {
	if offset < m.purged {
		return true
	}
	if offset >= m.judged {
		partition, first, ok := m.seen.Lookup(h, writeTime)
		if ok && (partition != 0 || first != offset) && m.idCounts(partition, first) {
			return false
		}
	}
	if !m.seen.Add(h, writeTime, 0, offset) {
		m.unchecked++
	}
	return true
}

// gap passes over offsets the log does not have.
func (m *Machine) gap(upto int64) {
	m.expiry.run = 0
	if upto <= m.cursor {
		return
	}
	m.ahead.drop(m, m.cursor, upto)
	m.judge(upto) // what is not there is no duplicate
	m.skip(upto)
}

// committed passes over what others have finished. It is journaled: from now on
// deletes there have nothing to do, and say so, whatever becomes of the commit.
func (m *Machine) committed(upto int64) {
	if upto <= m.cursor {
		return
	}
	if m.cfg.FIFO && upto > m.judged {
		m.unknownIDs = true
		m.emit(Op{Kind: OpID, Offset: m.cursor})
	}
	m.emit(Op{Kind: OpDelete, Offset: m.cursor, Count: upto - m.cursor})
	m.gap(upto)
}

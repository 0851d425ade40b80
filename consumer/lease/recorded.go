package lease

import "math/bits"

// To load a message, the machine needs only its metadata: the sent time, the group and, for a large message, the size.
// Reading that from the log also fetches the body and the deleted messages around it. So a snapshot stores the metadata of
// the messages that are not worth reading after a restart: those that are in flight, were ever deferred (aside.go), or are
// scattered among deleted ones. These are called recorded messages.
//
// They are stored and loaded like delayed messages, with a due time of zero (delayed.go). Dense ranges of messages that
// are delivered next are not recorded, because their bodies are best read in one stream.

// Messages count as scattered if at most one in scatteredShare offsets around them is still pending.
const scatteredShare = 4

// eachRecorded calls visit, in offset order, for each loaded message whose metadata the snapshot stores. due is set only for
// delayed messages of a standard queue. all adds the messages that are about to be delivered.
func (m *Machine) eachRecorded(all bool, visit func(offset, sent, due int64, group Hash)) {
	if m.needsIDs() {
		return
	}
	for id := m.window.order.first(); id != 0; id = m.window.chunks[id].next {
		c := m.window.chunks[id]
		whole := all || m.scattered(c)
		c.each(id, c.live, func(offset int64, ref uint32) {
			r := c.at(ref & chunkMask)
			var due int64
			switch {
			case r.status() == delayed && !m.cfg.FIFO:
				due = r.due()
			case !whole && r.is(direct) && !m.waitsInGroup(ref):
				return
			case r.node != 0 && m.nodes.nodes[r.node].flags&(nodeMoved|nodeWasMoved) != 0:
				return // A message from another queue has a separate write time, which snapshots do not store.
			}
			visit(offset, r.sent(), due, m.groupHash(r))
		})
	}
}

// scattered reports whether a chunk's messages are sparse in the offset range that extends to the next chunk's first message.
func (m *Machine) scattered(c *chunk) bool {
	first := func(c *chunk) int64 { return c.number<<chunkBits | int64(bits.TrailingZeros64(c.live)) }
	end := m.cursor
	if c.next != 0 {
		end = first(m.window.chunks[c.next])
	}
	return int64(bits.OnesCount64(c.live))*scatteredShare <= end-first(c)
}

func (m *Machine) groupHash(r *record) Hash {
	if m.cfg.FIFO {
		return m.groups.all[r.group].hash
	}
	return m.tenants.all[r.group].hash
}

// loadRecorded loads the message at the cursor from its journaled metadata. It returns false if the message must be read
// from the log, because its deduplication ID is needed or it seems to have expired. Expiry must be checked against the
// log's write time, because the journaled time may come from a wrong clock.
func (m *Machine) loadRecorded(run delayRun) bool {
	pastRetention := m.cfg.Retention > 0 && m.expiresAt(run.sent) <= m.now
	beforeCutoff := !m.cfg.FIFO && run.sent < m.cfg.ExpiredBefore
	if m.needsIDs() || pastRetention || beforeCutoff {
		return false
	}
	m.passing = false // Avoid recursion: the loop in skip handles the next message.
	m.load(Message{Offset: m.cursor, WriteTime: run.sent, Delay: -1, Group: m.ahead.delays.groups[run.group]}, fromJournal)
	m.passing = true
	return true
}

// needsIDs reports whether messages must be read for their deduplication IDs.
func (m *Machine) needsIDs() bool { return m.cfg.FIFO && (m.unknownIDs || !m.KnowsAncestorIDs()) }

// HasRecorded reports whether the machine may load messages from the journal alone once
// StartLoading is called. The caller must first report with Gap what the log no longer has.
func (m *Machine) HasRecorded() bool { return m.ahead.delays.end() > m.cursor }

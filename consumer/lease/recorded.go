package lease

import "math/bits"

// To load a message, the machine needs only its sent time, its group and, if it is large, its size. The log
// returns them only with the body, and with the finished messages around it. So a snapshot records them for
// the messages that are not worth reading after a restart: those that are in flight or were ever set aside,
// and those that are scattered among finished ones. They are stored like delayed messages, with a due time of
// zero, and the cursor skips them in the same way (delayed.go). Dense runs of messages that are delivered next
// are not recorded, because their bodies are best read in one stream.

// scatteredShare defines scattered messages: around them, at most one offset in this many is unfinished.
const scatteredShare = 4

// recording says what a snapshot records.
type recording struct {
	latest bool // the latest version may be used, which has the sizes of large messages
	all    bool // also the messages that are delivered next
}

// eachRecorded calls visit, in offset order, for each loaded message that a restart need not
// read. due is zero unless it is a delayed message of a standard queue.
func (m *Machine) eachRecorded(what recording, visit func(offset, sent, due int64, group Hash)) {
	if m.needsIDs() {
		return
	}
	for id := m.window.order.first(); id != 0; id = m.window.chunks[id].next {
		c := m.window.chunks[id]
		whole := what.all || m.scattered(c)
		c.each(id, c.live, func(offset int64, ref uint32) {
			r := c.at(ref & chunkMask)
			var due int64
			switch {
			case r.status() == delayed && !m.cfg.FIFO:
				due = r.due()
			case !whole && r.is(direct) && !m.waitsInGroup(ref):
				return
			case r.node != 0 && m.nodes.nodes[r.node].flags&(nodeMoved|nodeWasMoved) != 0:
				return // Its write time differs from its sent time.
			}
			if what.latest || !m.sizes.isLarge(offset) {
				visit(offset, r.sent(), due, m.groupHash(r))
			}
		})
	}
}

// scattered reports whether a chunk has few messages for the offsets from its first message to
// the first message of the next chunk.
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

// loadRecorded loads the message at the cursor from what the journal recorded of it. It returns
// false if the message must be read: for its deduplication ID, or because its write time decides
// whether it has expired. Only the log can show that it has, because the journal may have the time of a wrong clock.
func (m *Machine) loadRecorded(run delayRun) bool {
	pastRetention := m.cfg.Retention > 0 && run.sent+m.cfg.Retention <= m.now
	beforeCutoff := !m.cfg.FIFO && run.sent < m.cfg.ExpiredBefore
	if m.needsIDs() || pastRetention || beforeCutoff {
		return false
	}
	counted := m.counted // It describes the last message that the caller loaded.
	m.passing = false    // The loop in skip continues with the next message.
	m.load(Message{Offset: m.cursor, WriteTime: run.sent, Delay: -1, Group: m.ahead.delays.groups[run.group]}, fromJournal)
	m.passing = true
	m.counted = counted
	return true
}

// needsIDs reports whether messages must be read for their deduplication IDs.
func (m *Machine) needsIDs() bool { return m.cfg.FIFO && (m.unknownIDs || !m.KnowsAncestorIDs()) }

// HasRecorded reports whether the machine may load messages from the journal alone once
// StartLoading is called. The caller must first report with Gap what the log no longer has.
func (m *Machine) HasRecorded() bool { return m.ahead.delays.end() > m.cursor }

package lease

// ahead holds what the journal says about messages that are not loaded yet: which ones were removed, and the delivery state
// (a node) of each message that was received, hidden or is being moved.
type ahead struct {
	dead   deadSet
	states map[int64]uint32
	delays delays // the journaled delays of the messages that have no entry in states
}

func newAhead() ahead { return ahead{dead: newDeadSet(), states: make(map[int64]uint32)} }

// take removes and returns the state of an offset, or 0 if it has none.
func (a *ahead) take(offset int64) uint32 {
	if len(a.states) == 0 {
		return 0
	}
	n := a.states[offset]
	delete(a.states, offset)
	return n
}

// slim frees the delivery state n of an unloaded message whose only receive was undone.
func (a *ahead) slim(m *Machine, offset int64, n uint32) {
	if m.nodes.nodes[n].receives == 0 {
		m.nodes.recycle(a.take(offset))
	}
}

// drop forgets the journaled states of the messages in [from, to), and ends their moves.
func (a *ahead) drop(m *Machine, from, to int64) {
	forget := func(offset int64, n uint32) {
		if x := &m.nodes.nodes[n]; x.status == moving {
			m.moves.end(x.at)
		}
		m.unbind(n)
		m.nodes.recycle(n)
		delete(a.states, offset)
	}
	if to-from <= int64(len(a.states)) {
		for offset := from; offset < to; offset++ {
			if n, ok := a.states[offset]; ok {
				forget(offset, n)
			}
		}
		return
	}
	for offset, n := range a.states {
		if offset >= from && offset < to {
			forget(offset, n)
		}
	}
}

// kill marks the unloaded messages in [from, to) as removed from the queue.
func (a *ahead) kill(m *Machine, from, to int64) {
	from = max(from, m.cursor)
	if from >= to {
		return
	}
	a.drop(m, from, to)
	a.dead.add(from, to)
}

// state returns the index of the delivery state (node) of a message that is not loaded, and creates it if necessary. It
// returns 0 if the message has left the queue.
func (m *Machine) state(offset int64) uint32 {
	if offset < m.cursor || m.ahead.dead.has(offset) {
		return 0
	}
	n, ok := m.ahead.states[offset]
	if !ok {
		n = m.nodes.alloc()
		m.nodes.nodes[n].status = leased
		m.ahead.states[offset] = n
	}
	return n
}

// Ahead counts, by state, the unloaded messages (at or above the cursor) that are known from
// the journal after a restart.
type Ahead struct {
	Gone     int64
	InFlight int64
	Moving   int64
}

// Ahead counts the unloaded messages whose state is known. It scans their states.
func (m *Machine) Ahead() Ahead {
	a := Ahead{Gone: m.ahead.dead.count(m.cursor)}
	for _, n := range m.ahead.states {
		switch x := &m.nodes.nodes[n]; {
		case x.status == moving:
			a.Moving++
		case x.at > m.now:
			a.InFlight++
		}
	}
	return a
}

// leasable returns how many messages, up to maxMessages, may be received without exceeding MaxInFlight. In-flight
// messages that are known only from the journal count too.
func (m *Machine) leasable(maxMessages int) int {
	free := m.cfg.MaxInFlight - m.inFlight()
	if free < maxMessages+len(m.ahead.states) && len(m.ahead.states) > 0 {
		free -= int(m.Ahead().InFlight)
	}
	return min(maxMessages, free)
}

// count returns how many offsets at or above offset are in the set.
func (d *deadSet) count(offset int64) int64 {
	n := int64(0)
	d.each(offset, func(from, to int64) { n += to - from })
	return n
}

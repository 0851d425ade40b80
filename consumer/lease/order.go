package lease

// The waits of messages that are deliverable now, and of those that are moving.
const (
	// waitNew puts new messages before those that were set aside or received, so that a read of the latter cannot displace them.
	waitNew    = -2
	waitQueued = -1
	waitMoving = 1
	// waitPerTurn is the assumed time in ms that each earlier message of a FIFO group or a noisy tenant takes.
	waitPerTurn = 10
)

// Order returns a function that estimates in how many ms the body of a message will be needed. The estimate is 0 or less
// for a deliverable message, and live is false if the message is gone. The function must be called in offset order and
// before the next Step. It counts the place of a message in its group only among those that it is called for.
func (m *Machine) Order() func(offset int64) (wait int64, live bool) {
	places := make(map[uint32]int64)
	return func(offset int64) (int64, bool) {
		ref := m.window.find(offset)
		if ref == 0 {
			return 0, false
		}
		r := m.window.at(ref)
		switch {
		case r.status() == moving:
			return waitMoving, true
		case r.status() != visible && r.status() != parked:
			return m.hiddenUntil(r) - m.now, true
		case m.waitsInGroup(ref):
			place := places[r.group]
			places[r.group]++
			return m.blockedFor(r.group) + place*waitPerTurn, true
		case r.is(direct):
			return waitNew, true
		}
		return waitQueued, true
	}
}

// hiddenUntil returns the end of a message's lease, delay or hold.
func (m *Machine) hiddenUntil(r *record) int64 {
	if r.status() == delayed && !m.cfg.FIFO {
		return r.due()
	}
	return m.nodes.nodes[r.node].at
}

// waitsInGroup reports whether a visible message follows others of its FIFO group, or has a noisy tenant.
func (m *Machine) waitsInGroup(ref uint32) bool {
	g := m.window.at(ref).group
	if m.cfg.FIFO {
		return m.groups.all[g].messages.first() != ref
	}
	return m.noisy(g)
}

// blockedFor estimates how much longer the first message of a FIFO group will be in flight: as long as it has been.
func (m *Machine) blockedFor(g uint32) int64 {
	if !m.cfg.FIFO {
		return 0
	}
	first := m.window.at(m.groups.all[g].messages.first())
	if first.status() != leased {
		return 0
	}
	return m.now - m.nodes.nodes[first.node].last
}

// Loaded reports whether the message at an offset is loaded and not gone.
func (m *Machine) Loaded(offset int64) bool { return m.window.find(offset) != 0 }

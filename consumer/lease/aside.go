package lease

// A message is set aside if it says nothing about the messages behind it: it is delayed, it waits behind an earlier
// message of its FIFO group or behind a parent partition, its tenant is noisy, or its body must be read again (unread.go). Such a message is only
// a record. It does not count towards Config.Window, loading continues behind it, and snapshots record it (recorded.go).

// SetAside returns how many loaded messages are set aside.
func (m *Machine) SetAside() int {
	if m.cfg.FIFO {
		return m.counts[visible] - m.groups.unblocked
	}
	return m.counts[delayed] + m.counts[parked]
}

// Deliverable returns how many messages could be delivered at once, apart from those of noisy tenants. On a FIFO queue,
// it counts one message of each group.
func (m *Machine) Deliverable() int {
	if m.cfg.FIFO {
		return m.groups.ready
	}
	return m.counts[visible] + m.counts[parked] - m.tenants.waiting - m.tenants.unread
}

// Queued returns how many loaded messages are to be delivered before any message that is not loaded yet. That includes
// those whose bodies did not fit into the caller's cache when they were loaded, so that a backlog keeps its order.
// It excludes retries (retry.go).
func (m *Machine) Queued() int {
	if m.cfg.FIFO {
		if m.searchesForGroup() {
			return 0
		}
		return m.counts[visible]
	}
	s := &m.tenants
	overflowed := s.overflowed
	for t := s.noisy.first(); t != 0; t = s.all[t].next {
		overflowed -= int(s.all[t].overflowed)
	}
	return m.Deliverable() - m.retries + overflowed
}

// searchesForGroup reports whether only a message that is not loaded could be delivered from a FIFO queue for the first time.
func (m *Machine) searchesForGroup() bool {
	s := &m.groups
	return m.cfg.FIFO && s.ready == s.retries && s.overflowed == 0 && !s.holds.all
}

// Want returns how many more messages should be loaded now. A queue keeps between readAgain and readAhead messages
// queued. While no group is ready, or only for a retry, a FIFO queue loads as many as it has room for, unless all groups are held.
//
// spare is how many more messages the caller has memory to set aside. Without any, those that are set aside count
// towards the window. A move that waits for its message is not limited by the window.
func (m *Machine) Want(spare int) int {
	free := m.cfg.Window - m.window.live
	room := max(0, free, min(spare, free+m.SetAside()))
	if m.moves.unannounced() {
		// A move that began before a restart resumes once its message is loaded. The message
		// was in the window then, so less than one window of messages precedes it.
		room = max(room, readAhead)
	}
	if m.searchesForGroup() {
		return room
	}
	want := 0
	if queued := m.Queued(); queued < readAgain+m.reserve {
		want = readAhead + 2*m.reserve - queued
	}
	if m.moves.unannounced() {
		want = max(want, readAhead)
	}
	return min(room, want)
}

// Reserve makes Want ask for more while fewer than count additional messages are queued. A caller
// whose loads are slow uses it to cover the receives that happen meanwhile. The window still applies.
func (m *Machine) Reserve(count int) { m.reserve = count }

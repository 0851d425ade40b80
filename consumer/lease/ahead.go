package lease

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

// leasable returns how many more messages may be leased, up to most. Unloaded messages that are
// in flight count towards the limit.
func (m *Machine) leasable(most int) int {
	free := m.cfg.MaxInFlight - m.inFlight()
	if free < most+len(m.ahead.states) && len(m.ahead.states) > 0 {
		free -= int(m.Ahead().InFlight)
	}
	return min(most, free)
}

// count returns how many offsets at or above offset are in the set.
func (d *deadSet) count(offset int64) int64 {
	n := int64(0)
	d.each(offset, func(from, to int64) { n += to - from })
	return n
}

package lease

// RewindStep is rewindStep.
const RewindStep = rewindStep

// Nodes returns the number of nodes in the pool.
func (m *Machine) Nodes() int { return len(m.nodes.nodes) }

// LatePauses returns the number of messages and of FIFO groups whose pauses near the expiry are on record.
func (m *Machine) LatePauses() (messages, groups int) { return len(m.late.since), len(m.late.groups) }

// KeepsLatePauses reports whether a table of the pauses near the expiry is allocated.
func (m *Machine) KeepsLatePauses() bool { return m.late.since != nil || m.late.groups != nil }

// GroupDelay returns how long a FIFO group has waited for pauses to count, and when that time last grew.
func (m *Machine) GroupDelay(group Hash) (total, at int64) {
	return m.late.groups[group].total, m.late.groups[group].at
}

// Records returns the number of messages that the window has room for.
func (m *Machine) Records() int {
	n := 0
	for _, c := range m.window.chunks {
		if c != nil {
			n += len(c.msgs)
		}
	}
	return n
}

// Journaled returns the offsets that a recovered machine has a delay or a record of. Call it before StartLoading.
func (m *Machine) Journaled() map[int64]bool {
	offsets := make(map[int64]bool)
	for _, r := range m.ahead.delays.runs {
		for i := range int64(r.count) {
			offsets[r.offset+i] = true
		}
	}
	return offsets
}

// Finished reports whether the partition has split and has no pending messages left.
func (m *Machine) Finished() bool {
	return m.ended && m.window.live == 0 && len(m.ahead.states) == 0
}

// Inheritance returns the deduplication state of the ancestors and of the partition itself.
func (m *Machine) Inheritance(partition int64) []Ancestor {
	list := m.Ancestors()
	for i := range list {
		list[i].Duplicates = m.ancestors.list[i].dups.list()
	}
	return append(list, Ancestor{Partition: partition, Purged: m.purged, Duplicates: m.dups.list()})
}

func (d *duplicates) list() []Duplicates {
	var list []Duplicates
	for _, r := range d.runs[d.head:] {
		list = append(list, Duplicates{From: r.from, To: r.to, At: r.at})
	}
	return list
}

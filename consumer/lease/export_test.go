package lease

// Nodes returns the number of nodes in the pool.
func (m *Machine) Nodes() int { return len(m.nodes.nodes) }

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

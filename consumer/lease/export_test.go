package lease

// Nodes returns the number of nodes in the pool.
func (m *Machine) Nodes() int { return len(m.nodes.nodes) }

// Effort returns the processing time at the time to, given ms of it at the time from and flight
// messages in flight since then.
func Effort(ms, from, to int64, flight int) int64 {
	return effort{ms: ms, at: from}.upto(to, flight)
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

package lease

// A client that cannot process a message at present can pause it: the receive does not count, and the message stays hidden
// for a time that doubles with each pause. It blocks its FIFO group meanwhile, and counts as in flight.
//
// The journal has a pause as an OpReturn and an OpHide. A paused message has the status held, like one that the target of
// a move has rejected, but it lacks nodeForced. Of the earlier pauses, only memory has a record.
//
// A message that has paused will probably pause again, so the other messages go first (pause_turns.go). Under a redrive
// policy, it must not pause until it expires (pause_expiry.go).

const (
	// firstPause is the length of a message's first pause, in ms.
	firstPause = 100
	// maxPauses is the value at which node.pauses saturates.
	maxPauses = 1<<8 - 1
	// maxPauseDoublings takes a pause beyond maxLease, which no client can exceed.
	maxPauseDoublings = 19
)

// isPaused reports whether a pause has ended the message's last receive. That pause may be over.
func (x *node) isPaused() bool { return x.flags&(nodePaused|nodeForced) == nodePaused }

// hasPaused reports whether a loaded message has ever paused.
func (m *Machine) hasPaused(ref uint32) bool { return m.nodes.nodes[m.window.at(ref).node].pauses > 0 }

// pause ends a message's last receive, and hides the message for at most longest ms. n and ref are the results of lookup.
func (m *Machine) pause(offset int64, n, ref uint32, longest int64) {
	x := &m.nodes.nodes[n]
	length := min(firstPause<<min(x.pauses, maxPauseDoublings), longest)
	counts := x.receives == maxReceives // A saturated count cannot be decremented.
	if ref != 0 && !m.followsInGroup(ref) {
		x.flags |= nodeSuspect
	}
	if ref != 0 && m.guardsExpiry() {
		length = min(length, m.longestPause(ref))
		counts = m.pauseCounts(ref) || counts
	}

	if counts {
		m.emit(Op{Kind: OpVisible, Offset: offset})
		m.unbind(n)
	} else {
		m.dropReceive(offset, n, ref)
	}
	if x.pauses > 0 {
		m.turns.yield(m.now, m.now-x.last)
	}

	op := Op{Kind: OpHide, Offset: offset, Deadline: min(m.now+length, maxTime)}
	m.emit(op)
	if ref == 0 {
		x.pauses = min(x.pauses, maxPauses-1) + 1
		m.applyHide(op)
		return
	}

	m.withdraw(ref)
	m.noteAttempt(ref, false)
	x.pauses = min(x.pauses, maxPauses-1) + 1
	x.flags |= nodePaused
	x.at = op.Deadline
	r := m.window.at(ref)
	m.setStatus(r, held)
	m.wheel.add(&m.nodes, n)
	if m.cfg.FIFO {
		m.updateReady(r.group)
	}
}

// recoverPause marks the state of an unloaded message as paused. Its earlier pauses may be unknown, and so is its
// place in its group.
func (x *node) recoverPause() {
	x.flags |= nodePaused | nodeSuspect
	x.pauses = max(x.pauses, 1)
}

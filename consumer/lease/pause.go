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

// pause ends the receive, and hides its message for at most Input.Visibility.
func (r namedReceive) pause() {
	m, x := r.m, r.node()
	isLoaded := r.ref != 0
	length := min(firstPause<<min(x.pauses, maxPauseDoublings), r.in.Visibility)
	counts := x.receives == maxReceives // A saturated count cannot be decremented.
	if isLoaded {
		guard := expiryGuard{m, r.ref}
		if !guard.followsInGroup() {
			x.flags |= nodeSuspect
		}
		if guard.applies() {
			length = min(length, guard.longestPause())
			counts = guard.pauseCounts() || counts
		}
	}

	if counts {
		m.emit(Op{Kind: OpVisible, Offset: r.in.Offset})
		m.unbind(r.n)
	} else {
		r.drop()
	}
	if x.pauses > 0 {
		m.turns.yield(m.now, m.now-x.last)
	}

	op := Op{Kind: OpHide, Offset: r.in.Offset, Deadline: min(m.now+length, maxTime)}
	m.emit(op)
	if !isLoaded {
		x.countPause()
		m.applyHide(op)
		return
	}

	m.withdraw(r.ref)
	m.noteAttempt(r.ref, false)
	x.countPause()
	x.flags |= nodePaused
	x.at = op.Deadline
	rec := m.window.at(r.ref)
	m.setStatus(rec, held)
	m.wheel.add(&m.nodes, r.n)
	if m.cfg.FIFO {
		m.updateReady(rec.group)
	}
}

func (x *node) countPause() { x.pauses = min(x.pauses, maxPauses-1) + 1 }

// recoverPause marks the state of an unloaded message as paused. Its earlier pauses may be unknown, and so is its
// place in its group.
func (x *node) recoverPause() {
	x.flags |= nodePaused | nodeSuspect
	x.pauses = max(x.pauses, 1)
}

package lease

// A message that is too large for any response, and cannot be dead-lettered, is held: it counts as in flight, and blocks its
// FIFO group. It stays until it expires, is purged, or an operator deletes or moves it. A higher size limit or a redrive
// policy releases it.
//
// The journal stores the hold as a deadline that never comes, so a gateway that does not know these holds keeps the message
// hidden too.

const (
	// never is the deadline of a held message.
	never = maxTime / 2
	// leastNever is the lowest deadline that stands for never. Rewind shifts deadlines, so they cannot be compared exactly.
	leastNever = maxTime / 4
)

// hiddenStatus returns the status of a message that the journal hides until a deadline.
func hiddenStatus(deadline int64) status {
	if deadline >= leastNever {
		return oversized
	}
	return held
}

func (m *Machine) tooLarge(known large) bool {
	return m.cfg.MaxBytes > 0 && known.bytes > m.cfg.MaxBytes
}

// isOversized reports whether the message at an offset is loaded, and held for its size.
func (m *Machine) isOversized(offset int64) bool {
	ref := m.window.find(offset)
	return ref != 0 && m.window.at(ref).status() == oversized
}

// mustHold reports whether a message can be neither delivered, nor dead-lettered, nor skipped.
func (m *Machine) mustHold(known large) bool {
	movable := m.cfg.MaxReceives > 0 && !known.immovable
	return m.tooLarge(known) && m.cfg.MoveOversize && !movable
}

// setOversizedAside holds, dead-letters or deletes a visible message that is too large for any response, unless the step
// has reached maxMovesPerStep.
func (m *Machine) setOversizedAside(ref uint32, offset int64, known large) {
	if m.budget == 0 {
		return
	}

	e := Effect{Kind: Oversize, Offset: offset, Size: known.bytes}
	switch {
	case m.mustHold(known):
		m.budget--
		m.emit(Op{Kind: OpHide, Offset: offset, Deadline: never})
		m.holdOversized(ref)
	case m.cfg.MoveOversize:
		e.Sequence = m.startMove(ref, m.deadLetters())
	default:
		m.budget--
		m.emit(Op{Kind: OpDelete, Offset: offset, Count: 1})
		m.remove(ref)
	}
	m.effects = append(m.effects, e)
}

func (m *Machine) holdOversized(ref uint32) {
	m.withdraw(ref)
	r := m.window.at(ref)
	x := &m.nodes.nodes[r.node]
	x.at = never
	x.flags |= nodeForced
	m.setStatus(r, oversized)
	if m.cfg.FIFO {
		m.updateReady(r.group)
	}
}

// releaseOversized makes the held messages visible that a changed Config can deliver, dead-letter or skip.
func (m *Machine) releaseOversized() {
	if !m.sizes.reconfigured {
		return
	}
	m.sizes.reconfigured = false
	if m.counts[oversized] == 0 {
		return
	}

	for _, offset := range sortedKeys(m.sizes.large) {
		m.reviewHold(offset)
	}
}

// reviewHold makes a loaded message visible if it is held for its size, and the Config does not require that.
func (m *Machine) reviewHold(offset int64) {
	if m.isOversized(offset) && !m.mustHold(m.sizes.large[offset]) {
		m.reveal(Pick{Offset: offset}, oversized, m.window.find(offset))
	}
}

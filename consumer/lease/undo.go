package lease

// A receive is undone if its response reached no client (Return), or if its client asks for that (Undo). It can be undone
// even after the visibility timeout, until the message is received again or moved. The next receive then has the same count,
// so only their times tell the two apart.

// returnUndelivered undoes a receive whose response was lost. It does not if the client has retried the request, and may
// have got the message in another response.
func (m *Machine) returnUndelivered(offset int64, attempt uint32) Outcome {
	n, s, ref := m.lookup(offset)
	x := &m.nodes.nodes[n]
	if outcome, refused := m.refusesUndo(x, s, attempt); refused {
		return outcome
	}

	if !m.shared(x) {
		m.uncount(offset, n, s, ref)
	} else if x.repeats > 0 && x.repeats < maxRepeats {
		x.repeats--
	}
	return Done
}

// undo carries out a client's request to undo its receive, and to pause the message if in.Visibility is above 0.
func (m *Machine) undo(in *Input) Outcome {
	n, s, ref := m.lookup(in.Offset)
	x := &m.nodes.nodes[n]
	if in.Received != x.last {
		return Gone
	}
	if outcome, refused := m.refusesUndo(x, s, in.Attempt); refused {
		return outcome
	}

	switch {
	case in.Received >= m.now: // The next receive could have the same time.
		return Moving
	case in.Visibility > 0:
		m.pause(in.Offset, n, ref, in.Visibility)
	default:
		m.uncount(in.Offset, n, s, ref)
	}
	return Done
}

// refusesUndo reports whether it is too late to undo the receive with the count attempt, and returns the outcome if so.
func (m *Machine) refusesUndo(x *node, s status, attempt uint32) (outcome Outcome, refused bool) {
	if s == moving || attempt == 0 || attempt > uint32(x.receives) {
		return Gone, true
	}
	if attempt == uint32(x.receives) && x.flags&(nodeForced|nodePaused) == 0 {
		return 0, false
	}
	if m.cfg.FIFO {
		return Expired, true
	}
	return Done, true
}

// uncount makes a message visible, and takes its last receive off its count. n, s and ref are the results of lookup.
func (m *Machine) uncount(offset int64, n uint32, s status, ref uint32) {
	x := &m.nodes.nodes[n]
	if x.receives == maxReceives { // The receive count has saturated, so it cannot be decremented.
		m.visibility(offset, maxReceives, 0)
		return
	}

	m.dropReceive(offset, n, ref)
	switch {
	case ref == 0:
		m.slimAhead(offset, n)
	case s == leased:
		m.detach(n)
		m.surface(ref)
	case m.cfg.FIFO:
		r := m.window.at(ref)
		m.slim(r)
		m.updateReady(r.group)
	}
}

// dropReceive decrements a message's receive count. The caller must then give the message its new status.
func (m *Machine) dropReceive(offset int64, n, ref uint32) {
	m.emit(Op{Kind: OpReturn, Offset: offset})
	m.unbind(n)
	x := &m.nodes.nodes[n]
	x.receives--
	x.at = 0
	x.flags &^= nodeResponsesKnown

	if x.receives == 0 && x.flags&nodeWasMoved != 0 {
		// The receive has overwritten the saved write time, so use the sent time in its place.
		x.flags = x.flags&^nodeWasMoved | nodeMoved
		x.first = m.window.at(ref).sent()
	}
}

// slimAhead frees the delivery state of an unloaded message whose only receive was undone.
func (m *Machine) slimAhead(offset int64, n uint32) {
	if m.nodes.nodes[n].receives == 0 {
		m.nodes.recycle(m.ahead.take(offset))
	}
}

// replaced reports whether an input names a FIFO receive whose message was received again at another time. The receive
// count does not show that if the first receive was undone.
func (m *Machine) replaced(in *Input) bool {
	if !m.cfg.FIFO || in.Received == 0 {
		return false
	}

	n, s, _ := m.lookup(in.Offset)
	x := &m.nodes.nodes[n]
	if s != leased || in.Attempt != uint32(x.receives) {
		return false // The count decides.
	}
	if x.flags&nodeResponsesKnown == 0 { // The lease is from before a restart, so Rewind may have shifted its time.
		return (in.Received-x.last)%rewindStep != 0
	}
	return in.Received != x.last
}

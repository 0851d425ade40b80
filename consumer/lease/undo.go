package lease

// A receive is undone if its response reached no client (Return), or if its client asks for that (Undo). It can be undone
// even after the visibility timeout, until the message is received again or moved. The next receive then has the same count,
// so only their times tell the two apart.

// namedReceive is the receive that an input names, with the state of its message at the start of the step.
type namedReceive struct {
	m  *Machine
	in *Input
	// These are the results of lookup.
	n      uint32
	status status
	ref    uint32
}

func receiveOf(m *Machine, in *Input) namedReceive {
	n, s, ref := m.lookup(in.Offset)
	return namedReceive{m: m, in: in, n: n, status: s, ref: ref}
}

func (r namedReceive) node() *node { return &r.m.nodes.nodes[r.n] }

// actOnLease carries out a Delete, Visibility, Return or Abandon.
func actOnLease(m *Machine, in *Input) Outcome {
	replaced := m.cfg.FIFO && in.Received != 0 && receiveOf(m, in).isReplaced()
	switch {
	case in.Kind == Abandon:
		if !replaced {
			m.abandon(in.Offset, in.Attempt)
		}
		return Done
	case replaced:
		return Expired
	case in.Kind == Delete:
		return m.delete(in.Offset, in.Attempt)
	case in.Kind == Visibility:
		return m.change(in.Offset, in.Attempt, in.Visibility, in.OwnLease)
	}
	return receiveOf(m, in).returnUndelivered()
}

// returnUndelivered undoes a receive whose response was lost. It does not if the client has retried the request, and may
// have got the message in another response.
func (r namedReceive) returnUndelivered() Outcome {
	if outcome, refused := r.refusesUndo(); refused {
		return outcome
	}

	x := r.node()
	if !r.m.shared(x) {
		r.uncount()
	} else if x.repeats > 0 && x.repeats < maxRepeats {
		x.repeats--
	}
	return Done
}

// undo carries out a client's request to undo its receive, and to pause the message if in.Visibility is above 0.
func (r namedReceive) undo() Outcome {
	if r.in.Received != r.node().last {
		return Gone
	}
	if outcome, refused := r.refusesUndo(); refused {
		return outcome
	}

	switch {
	case r.in.Received >= r.m.now: // The next receive could have the same time.
		return Moving
	case r.in.Visibility > 0:
		r.pause()
	default:
		r.uncount()
	}
	return Done
}

// refusesUndo reports whether it is too late to undo the receive, and returns the outcome if so.
func (r namedReceive) refusesUndo() (outcome Outcome, refused bool) {
	x, attempt := r.node(), r.in.Attempt
	if r.status == moving || attempt == 0 || attempt > uint32(x.receives) {
		return Gone, true
	}
	if attempt == uint32(x.receives) && x.flags&(nodeForced|nodePaused) == 0 {
		return 0, false
	}
	if r.m.cfg.FIFO {
		return Expired, true
	}
	return Done, true
}

// uncount makes the message visible, and takes the receive off its count.
func (r namedReceive) uncount() {
	m, offset := r.m, r.in.Offset
	if r.node().receives == maxReceives { // The receive count has saturated, so it cannot be decremented.
		m.visibility(offset, maxReceives, 0)
		return
	}

	r.drop()
	switch {
	case r.ref == 0:
		m.ahead.slim(m, offset, r.n)
	case r.status == leased:
		m.detach(r.n)
		m.surface(r.ref)
	case m.cfg.FIFO:
		rec := m.window.at(r.ref)
		m.slim(rec)
		m.updateReady(rec.group)
	}
}

// drop decrements the message's receive count. The caller must then give the message its new status.
func (r namedReceive) drop() {
	r.m.emit(Op{Kind: OpReturn, Offset: r.in.Offset})
	r.m.unbind(r.n)
	x := r.node()
	x.receives--
	x.at = 0
	x.flags &^= nodeResponsesKnown

	if x.receives == 0 && x.flags&nodeWasMoved != 0 {
		// The receive has overwritten the saved write time, so use the sent time in its place.
		x.flags = x.flags&^nodeWasMoved | nodeMoved
		x.first = r.m.window.at(r.ref).sent()
	}
}

// isReplaced reports whether the message was received again at another time. The receive count does not show that if
// the first receive was undone.
func (r namedReceive) isReplaced() bool {
	in, x := r.in, r.node()
	if r.status != leased || in.Attempt != uint32(x.receives) {
		return false // The count decides.
	}
	if x.flags&nodeResponsesKnown == 0 { // The lease is from before a restart, so Rewind may have shifted its time.
		return (in.Received-x.last)%rewindStep != 0
	}
	return in.Received != x.last
}

package lease

// change is visibility, which with ownLease leaves the lease of a later receive alone.
func (m *Machine) change(offset int64, attempt uint32, ms int64, ownLease bool) Outcome {
	if ownLease {
		if receives, _ := m.Lease(offset); receives > attempt {
			return Expired
		}
	}
	return m.visibility(offset, attempt, ms)
}

// visibility hides a leased message until now+ms, or gives it back. On a standard queue
// the handle of any receive does it, though another one has the lease now; where no lease
// runs the call succeeds without effect. So it was recorded at AWS.
func (m *Machine) visibility(offset int64, attempt uint32, ms int64) Outcome {
	n, s, ref := m.lookup(offset)
	if s == 0 || s == moving || attempt == 0 || n == 0 {
		return Gone
	}
	x := &m.nodes.nodes[n]
	if attempt > uint32(x.receives) {
		return Gone
	}
	switch {
	case m.cfg.FIFO && (s != leased || attempt != uint32(x.receives)):
		return Expired
	case s != leased:
		return Done
	}
	ms = max(ms, 0)
	deadline := min(m.now+ms, maxTime)
	if deadline > x.last+maxLease {
		return TooLong
	}
	if ms == 0 {
		deadline = 0
	}
	m.unbind(n)
	x.at = deadline
	m.emit(Op{Kind: OpVisible, Offset: offset, Deadline: deadline})
	if ref == 0 {
		return Done
	}
	m.detach(n)
	if ms == 0 {
		m.surface(ref)
	} else {
		m.wheel.add(&m.nodes, n)
	}
	return Done
}

// Lease tells how often a message was received that is leased, and until when, ms; zeros
// stand for one that is not.
func (m *Machine) Lease(offset int64) (receives uint32, deadline int64) {
	n, s, _ := m.lookup(offset)
	if n == 0 || s != leased {
		return 0, 0
	}
	x := &m.nodes.nodes[n]
	return uint32(x.receives), x.at
}

// giveBack ends a lease whose receive reached no client. The count falls again, where
// what is known of the message is enough to be as before.
func (m *Machine) giveBack(offset int64, attempt uint32) Outcome {
	n, s, ref := m.lookup(offset)
	if n == 0 || s != leased {
		return m.visibility(offset, attempt, 0)
	}
	x := &m.nodes.nodes[n]
	if attempt != uint32(x.receives) {
		if !m.cfg.FIFO && attempt > 0 && attempt < uint32(x.receives) {
			return Done // another receive has it by now
		}
		return m.visibility(offset, attempt, 0) // refuses it
	}
	if x.flags&nodeRepeated != 0 {
		return Done
	}
	if x.receives == maxReceives || x.receives == 1 && x.flags&nodeWasMoved != 0 {
		return m.visibility(offset, attempt, 0)
	}
	m.emit(Op{Kind: OpReturn, Offset: offset})
	m.unbind(n)
	x.receives--
	x.at = 0
	switch {
	case ref != 0:
		m.detach(n)
		m.surface(ref)
	case x.receives == 0:
		m.nodes.release(m.ahead.take(offset))
	}
	return Done
}

// abandon ends a lease unless it has gone out in a second answer. Whether an earlier machine
// has repeated a receive is not journaled, so its leases of a FIFO queue run out by themselves.
func (m *Machine) abandon(offset int64, attempt uint32) {
	n, s, _ := m.lookup(offset)
	if s == leased && (!m.cfg.FIFO || m.nodes.nodes[n].flags&(nodeLeasedHere|nodeRepeated) == nodeLeasedHere) {
		m.change(offset, attempt, 0, true)
	}
}

// lookup finds a message, loaded or not. Status 0 = gone, or unknown; ref 0 =
// not loaded; node 0 = never received. A message past its retention is removed
// on the way.
func (m *Machine) lookup(offset int64) (n uint32, s status, ref uint32) {
	if offset >= m.cursor {
		n = m.ahead.states[offset]
		if n == 0 {
			return 0, 0, 0
		}
		x := &m.nodes.nodes[n]
		if s = x.status; s != moving && x.at <= m.now {
			s = visible
		}
		return n, s, 0
	}
	if ref = m.window.find(offset); ref == 0 {
		return 0, 0, 0
	}
	r := m.window.at(ref)
	if s = r.status(); s != moving && m.expired(r.sent()) {
		m.remove(ref)
		return 0, 0, 0
	}
	return r.node, s, ref
}

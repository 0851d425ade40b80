package lease

import "slices"

// A purge, expiry and Discard normally spare a message that is being moved, so that it reaches its target. They do remove
// it once the move is stalled, because it would otherwise block its FIFO group and the commit offset without end. An
// earlier write may have stored the message, but nothing writes it again, so the target has it once or not at all.

// stall is what the machine knows of the moves that cannot be written. It is not durable.
type stall struct {
	upto uint64 // the moves up to this sequence number are stalled
	// oldest is the earliest sent time of their loaded messages when they were last checked, or 0 if there was none.
	oldest int64
}

// moveStalled reports whether the message with the node n and the status s is in a stalled move.
func (m *Machine) moveStalled(n uint32, s status) bool {
	return s == moving && uint64(m.nodes.nodes[n].at) <= m.moves.stall.upto
}

// CommitAwaitsMove reports whether the oldest unfinished message can leave only after a move has ended: its own, or one of
// its FIFO group.
func (m *Machine) CommitAwaitsMove() bool {
	ref := m.window.find(m.CommitOffset())
	if ref == 0 {
		return false
	}
	r := m.window.at(ref)
	return r.status() == moving || (m.cfg.FIFO && m.groups.all[r.group].moves > 0)
}

// dropObsoleteMoves ends the stalled moves of purged and expired messages.
func (m *Machine) dropObsoleteMoves() {
	s := &m.moves
	s.stall.oldest = 0
	end, _ := s.find(s.stall.upto + 1)
	for _, v := range slices.Clone(s.queue[:end]) { // Ending a move can shift the queue.
		switch {
		case v.offset < 0:
		case m.obsolete(v.offset, v.ref):
			m.dropMove(v.offset, v.ref, v.sequence)
		case v.ref != 0:
			s.stall.noteSent(m.window.at(v.ref).sent())
		}
	}
}

func (s *stall) noteSent(sent int64) {
	if s.oldest == 0 || sent < s.oldest {
		s.oldest = sent
	}
}

// obsolete reports whether a purge or expiry would have removed a message, had it not been moving. ref is 0 if the message
// is not loaded.
func (m *Machine) obsolete(offset int64, ref uint32) bool {
	if offset < m.purged {
		return true
	}
	if ref == 0 {
		return false
	}
	sent := m.window.at(ref).sent()
	return m.expired(sent) || m.expiredEarlier(offset, sent)
}

// dropMove removes a message whose write the caller is still retrying.
func (m *Machine) dropMove(offset int64, ref uint32, sequence uint64) {
	m.removeMoving(offset, ref, sequence)
	m.effects = append(m.effects, Effect{Kind: MoveDropped, Offset: offset, Sequence: sequence})
}

// removeMoving deletes a message and ends its move. ref is 0 if the message is not loaded.
func (m *Machine) removeMoving(offset int64, ref uint32, sequence uint64) {
	kind := OpDelete
	if ref == 0 && offset >= m.purged {
		kind = OpDeleteAhead
	}
	m.emit(Op{Kind: kind, Offset: offset, Count: 1})
	m.moves.end(int64(sequence))
	if ref != 0 {
		m.remove(ref)
		return
	}
	m.ahead.kill(m, offset, offset+1)
	m.skip(m.cursor)
}

package lease

import (
	"cmp"
	"slices"
)

// An operator can delete, move or release (make visible) any message that a search has found, even one that the machine
// has not read yet. Such edits have their own kinds of journal operations, because recovery takes an ordinary operation
// as proof that all earlier messages were checked for duplicates and delays. The deduplication ID of a message that is
// removed unread is never checked.

// maxDeadChunks bounds the entries of deadSet.part that an operator's edits can create, and thus the size of a snapshot.
const maxDeadChunks = 1 << 16

// Pick is a message that a Discard, Redrive or ReleasePicks applies to.
type Pick struct {
	Offset int64
	// Receives is the receive count that the operator saw. ReleasePicks skips a message that has been received again
	// since, so it is safe to retry.
	Receives uint32
	Target   uint64 // the queue that a Redrive moves the message to; above 0
}

// edit applies a Discard, Redrive or ReleasePicks, and skips the messages whose state does not allow it.
func (m *Machine) edit(in Input) {
	response := Effect{Kind: Response, Outcome: Done}
	var order redriveOrder
	for _, p := range in.Picks {
		n, s, ref := m.lookup(p.Offset)
		dropsMove := in.Kind == Discard && m.moveStalled(n, s)
		if (s == moving && !dropsMove) || (s == 0 && m.gone(p.Offset)) {
			continue
		}

		deadSetFull := ref == 0 && len(m.ahead.dead.part) >= maxDeadChunks
		nodesFull := m.nodes.free == 0 && len(m.nodes.nodes) >= maxStates/2
		if deadSetFull || nodesFull {
			response.Outcome = OverLimit
			break
		}

		switch {
		case dropsMove:
			m.dropMove(p.Offset, ref, uint64(m.nodes.nodes[n].at))
		case in.Kind == ReleasePicks:
			if s == visible || s == parked || uint32(m.nodes.nodes[n].receives) != p.Receives {
				continue
			}
			m.reveal(p, s, ref)
		case s == leased || (s == held && !m.nodes.nodes[n].isPaused()): // No client works on a paused message.
			order.skip(m, ref)
			continue
		case in.Kind == Redrive && order.overtakes(m, ref):
			order.skip(m, ref)
			continue
		case in.Kind == Redrive:
			response.Sequence = m.redrive(p, s, ref)
		case in.Kind != Discard:
			panic("lease: an edit of an unknown kind") // An unknown kind must not reach the cases below, which delete.
		case ref != 0:
			m.emit(Op{Kind: OpDelete, Offset: p.Offset, Count: 1})
			m.remove(ref)
		default:
			m.emit(Op{Kind: OpDeleteAhead, Offset: p.Offset, Count: 1})
			m.ahead.kill(m, p.Offset, p.Offset+1)
			m.skip(m.cursor)
		}
		response.Moves++
	}

	m.effects = append(m.effects, response)
}

// rejected returns up to maxMessages of the messages that are invisible because another queue has rejected them, in
// offset order.
func (m *Machine) rejected(maxMessages int) []Pick {
	var picks []Pick
	pickIfHeld := func(offset int64) {
		n, s, _ := m.lookup(offset)
		x := &m.nodes.nodes[n]
		if s == held && !x.isPaused() {
			picks = append(picks, Pick{Offset: offset, Receives: uint32(x.receives)})
		}
	}

	if m.counts[held] > 0 {
		for offset := range m.window.from(0) {
			pickIfHeld(offset)
		}
	}
	for offset := range m.ahead.states {
		pickIfHeld(offset)
	}

	slices.SortFunc(picks, func(a, b Pick) int { return cmp.Compare(a.Offset, b.Offset) })
	return picks[:min(len(picks), maxMessages)]
}

// redriveOrder preserves FIFO order during a Redrive. A message must stay if an earlier message of its group is in
// flight or was skipped. The group of an unread message is unknown, so that message is treated as a member of every
// group.
type redriveOrder struct {
	groups   map[uint32]bool // of the skipped messages that are loaded
	unloaded bool            // an unloaded message was skipped
}

func (o *redriveOrder) skip(m *Machine, ref uint32) {
	switch {
	case !m.cfg.FIFO:
	case ref == 0:
		o.unloaded = true
	case o.groups == nil:
		o.groups = map[uint32]bool{m.window.at(ref).group: true}
	default:
		o.groups[m.window.at(ref).group] = true
	}
}

func (o *redriveOrder) overtakes(m *Machine, ref uint32) bool {
	switch {
	case !m.cfg.FIFO:
		return false
	case ref == 0:
		return o.unloaded || len(o.groups) > 0
	}
	g := m.window.at(ref).group
	earlier := m.groups.all[g].messages.first()
	for i := 0; i < runScanLimit && earlier != ref; i++ { // Only the first messages of a group can be in flight.
		r := m.window.at(earlier)
		if s := r.status(); s == leased || s == held || s == oversized {
			return true
		}
		earlier = r.next
	}
	return o.unloaded || o.groups[g]
}

// gone reports whether a message is known to be deleted, purged, moved or expired.
func (m *Machine) gone(offset int64) bool {
	if offset < m.cursor {
		return m.window.find(offset) == 0
	}
	return m.ahead.dead.has(offset)
}

// redrive starts the move of a message that is not in flight, and returns the move's sequence number.
func (m *Machine) redrive(p Pick, s status, ref uint32) uint64 {
	if ref == 0 {
		op := Op{Kind: OpMoveAhead, Offset: p.Offset, Sequence: m.moves.next, Target: p.Target}
		m.emit(op)
		m.applyMove(op)
		return op.Sequence
	}
	if s == delayed && !m.cfg.FIFO {
		m.undelay(ref)
	}
	m.ensure(ref)
	return m.startMove(ref, destination{target: p.Target})
}

// reveal makes an in-flight, delayed, paused, rejected or oversized message visible.
func (m *Machine) reveal(p Pick, s status, ref uint32) {
	if s == leased {
		m.visibility(p.Offset, p.Receives, 0)
		return
	}

	// The deadline 0 erases a rejection. While moves are unfinished, a restart must still know to cancel those behind it.
	op := Op{Kind: OpHide, Offset: p.Offset}
	rejected := s == held && !m.nodes.nodes[m.node(p.Offset)].isPaused()
	if _, unfinished := m.moves.first(); unfinished && rejected && m.cfg.FIFO {
		op.Deadline = max(1, m.now)
	}
	m.emit(op)
	if ref == 0 {
		m.applyHide(op)
		return
	}
	if s == delayed && !m.cfg.FIFO {
		m.undelay(ref)
	}
	n := m.ensure(ref)
	m.detach(n)
	m.nodes.nodes[n].at = op.Deadline
	m.nodes.nodes[n].flags |= nodeForced // The flag makes snapshots keep the node, so a restart does not restore the delay.
	m.surface(ref)
}

// applyHide hides an unloaded message until op.Deadline, and abandons its move if it has one. A deadline that
// follows a receive, and is neither 0 nor that of an oversized message, is the end of a pause.
func (m *Machine) applyHide(op Op) {
	n := m.state(op.Offset)
	if n == 0 {
		return
	}
	x := &m.nodes.nodes[n]
	pauses := x.status == leased && op.Deadline > 0 && op.Deadline < leastNever
	if x.status == moving {
		m.moves.end(x.at)
	}
	x.status = hiddenStatus(op.Deadline)
	x.at = op.Deadline
	if pauses {
		x.recoverPause()
	} else {
		x.flags |= nodeForced
	}
}

package lease

import (
	"cmp"
	"slices"

	"sqsgate/consumer/internal/fairness"
)

// maxMovesPerStep bounds the dead-letter moves that one step starts, so that a queue full of
// failing messages does not produce one huge journal record. NextTimer then requests the next
// step immediately.
const maxMovesPerStep = 256

// move is one message on its way to another queue.
type move struct {
	destination
	sequence uint64
	offset   int64  // -1 = completed or abandoned
	ref      uint32 // 0 = not loaded
}

type destination struct {
	target     uint64 // 0 = the dead-letter queue at the time of the move
	deadLetter bool   // a dead-letter move with an explicit target
}

func (m *Machine) deadLetters() destination {
	return destination{target: m.cfg.DeadLetters, deadLetter: m.cfg.DeadLetters != 0}
}

// moves holds the messages on their way to other queues, by sequence number. A target queue accepts only increasing
// sequence numbers, so a message that must first be read again after a restart blocks the later ones.
type moves struct {
	queue     []move
	head      int    // index of the first unfinished move
	announced int    // the moves before this index have had their Move effect, or have ended
	next      uint64 // sequence of the next move; the first is 1
	// resumed is the last sequence number from before the restart. rejected has the offsets of the FIFO messages that a target
	// may have rejected by then. It is empty if no move was unfinished.
	resumed  uint64
	rejected []int64
	stall    stall
}

func newMoves() moves { return moves{next: 1} }

func (s *moves) find(sequence uint64) (int, bool) {
	return slices.BinarySearchFunc(s.queue, sequence, func(v move, n uint64) int {
		return cmp.Compare(v.sequence, n)
	})
}

func (s *moves) first() (move, bool) {
	if s.head == len(s.queue) {
		return move{}, false
	}
	return s.queue[s.head], true
}

func (s *moves) begin(v move) uint64 {
	v.sequence = s.next
	s.next++
	s.queue = append(s.queue, v)
	return v.sequence
}

func (s *moves) loaded(sequence int64, ref uint32) {
	if i, ok := s.find(uint64(sequence)); ok {
		s.queue[i].ref = ref
	}
}

// end marks a move as finished, and periodically drops the finished moves at the front.
func (s *moves) end(sequence int64) {
	if i, ok := s.find(uint64(sequence)); ok {
		s.queue[i].offset, s.queue[i].ref = -1, 0
	}
	for s.head < len(s.queue) && s.queue[s.head].offset < 0 {
		s.head++
	}
	if s.head > len(s.queue)/2 {
		s.queue = slices.Delete(s.queue, 0, s.head)
		s.announced = max(0, s.announced-s.head)
		s.head = 0
	}
}

func (s *moves) unannounced() bool { return s.announced < len(s.queue) }

// offsets returns the offsets in [from, to) that are moving, sorted.
func (s *moves) offsets(from, to int64) []int64 {
	var out []int64
	for _, v := range s.queue {
		if v.offset >= from && v.offset < to {
			out = append(out, v.offset)
		}
	}
	slices.Sort(out)
	return out
}

// moveOut starts moving visible messages to the queue in.Target. in.Max and maxMovesPerStep limit their number.
func (m *Machine) moveOut(in Input) {
	var count int
	switch {
	case in.Upto > 0:
		count = m.moveBelow(in)
	case m.cfg.FIFO:
		in.Upto = m.cursor
		count = m.moveBelow(in)
	default:
		count = m.moveNext(in)
	}

	response := Effect{Kind: Response, Outcome: Done, Moves: count}
	if count > 0 {
		response.Sequence = m.moves.next - 1
	}
	m.effects = append(m.effects, response)
}

// moveNext starts moving messages of a standard queue, in the order in which they would be received, and returns their number.
func (m *Machine) moveNext(in Input) (count int) {
	chunk := m.window.order.first() // where the search for messages without a cached body resumes
	for count < in.Max && m.budget > 0 {
		ref := m.turns.nextStandard(m, fairness.Any)
		if ref == 0 {
			// A move can start without a cached body. Taking such messages in offset order lets the caller read each part
			// of the log only once.
			ref = m.oldestUnread(chunk)
			chunk = ref >> chunkBits
		}
		if ref == 0 {
			break
		}
		if m.expired(m.window.at(ref).sent()) {
			m.remove(ref)
			chunk = m.window.order.first() // The removal may have freed the chunk.
			continue
		}
		m.ensure(ref)
		m.startMove(ref, destination{target: in.Target})
		count++
	}
	return count
}

// startMove starts moving a message that is not in flight, and returns the move's sequence number. Its FIFO group
// delivers nothing until the move has ended.
func (m *Machine) startMove(ref uint32, to destination) uint64 {
	r := m.window.at(ref)
	m.withdraw(ref)
	offset := m.window.offset(ref)
	m.setStatus(r, moving)
	if m.cfg.FIFO {
		m.unlink(ref)
		m.groups.all[r.group].moves++
		m.updateReady(r.group)
	}
	m.budget--
	sequence := m.moves.begin(move{destination: to, offset: offset, ref: ref})
	m.nodes.nodes[r.node].at = int64(sequence)
	kind := OpMove
	if to.deadLetter {
		kind = OpDeadLetter
	}
	m.emit(Op{Kind: kind, Offset: offset, Sequence: sequence, Target: to.target})
	return sequence
}

// announce tells the caller, with Move effects, which messages it can now write to other queues.
func (m *Machine) announce() {
	s := &m.moves
	for ; s.announced < len(s.queue); s.announced++ {
		v := s.queue[s.announced]
		if v.offset < 0 {
			continue
		}
		n := m.ahead.states[v.offset]
		if v.ref != 0 {
			n = m.window.at(v.ref).node
		} else if v.offset < m.checked {
			return // Wait until the message is reloaded. A message that was never loaded may be too far ahead to wait for.
		}
		x := &m.nodes.nodes[n]
		first := int64(0)
		if x.receives > 0 {
			first = x.first
		}
		m.effects = append(m.effects, Effect{
			Kind:          Move,
			Offset:        v.offset,
			Sequence:      v.sequence,
			Target:        v.target,
			DeadLetter:    v.deadLetter || v.target == 0,
			Behind:        m.behindRejected(v),
			Receives:      uint32(x.receives),
			FirstReceived: first,
			Size:          m.sizes.large[v.offset].bytes,
		})
	}
}

// noteResumed records what behindRejected needs to know of the recovered state.
func (m *Machine) noteResumed() {
	s := &m.moves
	if _, unfinished := s.first(); !unfinished || !m.cfg.FIFO {
		return
	}

	s.resumed = s.next - 1
	for _, offset := range sortedKeys(m.ahead.states) {
		x := &m.nodes.nodes[m.ahead.states[offset]]
		if x.flags&nodeForced != 0 && x.at != 0 { // See reveal for the deadline 0.
			s.rejected = append(s.rejected, offset)
		}
	}
}

// behindRejected reports whether a move from before the restart could overtake a rejected message of its FIFO group. The
// previous owner may have stopped after it journaled the rejection, but before it cancelled the group's later moves. The
// group of an unloaded message is unknown, so that message counts as a member of every group.
func (m *Machine) behindRejected(v move) bool {
	if v.sequence > m.moves.resumed {
		return false
	}

	return slices.ContainsFunc(m.moves.rejected, func(offset int64) bool {
		if offset >= v.offset || m.gone(offset) {
			return false
		}

		n := m.ahead.states[offset]
		s := m.nodes.nodes[n].status
		if ref := m.window.find(offset); ref != 0 {
			r := m.window.at(ref)
			if v.ref != 0 && r.group != m.window.at(v.ref).group {
				return false
			}
			n, s = r.node, r.status()
		}
		writtenFirst := s == moving && uint64(m.nodes.nodes[n].at) < v.sequence
		return !writtenFirst
	})
}

// LastMove returns the sequence number of the last transfer of a message to another queue, or 0 if there was none.
func (m *Machine) LastMove() uint64 { return m.moves.next - 1 }

// MovesFrom sets the sequence number of the first move. Call it after Recovered. It has no effect once there has been a
// move. A partition whose journal was lost must continue above its earlier sequence numbers, because the target queues
// remember them and accept only higher numbers.
func (m *Machine) MovesFrom(sequence uint64) {
	if m.moves.next == 1 {
		m.moves.next = min(max(sequence, 1), maxOffset)
	}
}

// SkipMovesTo raises the sequence number of the next move. Call it between steps. Unfinished moves
// keep their numbers.
func (m *Machine) SkipMovesTo(sequence uint64) {
	m.moves.next = max(m.moves.next, min(sequence, maxOffset))
}

// moved removes the messages that their target queues have stored, up to a sequence number.
func (m *Machine) moved(sequence uint64) {
	if v, ok := m.moves.first(); !ok || v.sequence > sequence {
		return
	}
	sequence = min(sequence, m.moves.next-1)
	m.emit(Op{Kind: OpMoved, Sequence: sequence})
	m.finishMoves(sequence)
}

func (m *Machine) finishMoves(sequence uint64) {
	for v, ok := m.moves.first(); ok && v.sequence <= sequence; v, ok = m.moves.first() {
		m.moves.end(int64(v.sequence))
		if v.sequence >= FirstUpgradedMove {
			m.departed.add(span{v.offset, v.offset + 1})
		}
		if v.ref != 0 {
			m.remove(v.ref)
		} else {
			m.ahead.kill(m, v.offset, v.offset+1)
		}
	}
	m.skip(m.cursor)
}

// unmovable takes back a message that its target queue has rejected. The message stays invisible for the given
// milliseconds, and then the next receive delivers it regardless of its receive count.
func (m *Machine) unmovable(offset, ms int64) {
	n, s, ref := m.lookup(offset)
	if s != moving {
		return
	}
	x := &m.nodes.nodes[n]

	// Purges and expiry skipped the message while it was being moved, so apply them now.
	if m.obsolete(offset, ref) {
		m.removeMoving(offset, ref, uint64(x.at))
		return
	}

	// In recovery, OpUnmoved would mark the earlier messages as checked for duplicates and delays, which is wrong if they
	// were never loaded.
	deadline := min(m.now+max(ms, 0), maxTime)
	kind := OpUnmoved
	if ref == 0 && offset >= m.checked {
		kind = OpHide
	}
	m.emit(Op{Kind: kind, Offset: offset, Deadline: deadline})

	// x.at holds the sequence number of the move until the deadline replaces it.
	m.moves.end(x.at)
	x.at = deadline
	x.status = held
	x.flags |= nodeForced
	if ref == 0 {
		return
	}

	r := m.window.at(ref)
	m.window.unpass(ref)
	m.setStatus(r, held)
	if m.cfg.FIFO {
		m.groups.all[r.group].moves--
		m.link(r.group, ref)
		m.updateReady(r.group)
	}
	m.wheel.add(&m.nodes, n) // a past deadline fires in the next step
}

package consumer

import (
	"cmp"
	"context"
	"slices"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

// A rejected message of a FIFO queue blocks its group once it is back in the machine. The moves of the group that have
// begun by then are its followers, and are abandoned too. Those of its batch are journaled with it. The mover remembers
// the group for the others, which can therefore overtake the message if the loop ends before it has reached them.
//
// Dead letters are exempt, because their groups continue as soon as their moves begin.

// route is the group of a move and the topic that it leads to. The topic is "" if it is unknown.
type route struct{ group, topic string }

// stoppedGroup selects the followers of a rejected move.
type stoppedGroup struct {
	route
	// missing means that the target does not exist. The group is then stopped on its way to any topic.
	missing     bool
	after, upto uint64 // sequence numbers; after is that of the rejected move
	rejection   error
}

// covers reports whether a move is a follower.
func (s *stoppedGroup) covers(sequence uint64, r route) bool {
	sameWay := s.missing || r.topic == s.topic
	return sequence > s.after && sequence <= s.upto && r.group == s.group && sameWay
}

// stop applies a rejection to the moves up to a sequence number. The loop calls it before it journals the rejection.
func (m *mover) stop(s stoppedGroup, upto uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.upto = upto
	m.stopped = append(m.stopped, s)
}

// stoppedFrom returns the groups that are stopped for moves from a sequence number on, and forgets the others.
func (m *mover) stoppedFrom(sequence uint64) []stoppedGroup {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stopped = slices.DeleteFunc(m.stopped, func(s stoppedGroup) bool { return s.upto < sequence })
	return slices.Clone(m.stopped)
}

// abandon marks the rejected moves in the queue. They stay in it, so that moves end in the order of their numbers. m.mu is held.
func (m *mover) abandon(rejected []move) {
	for _, v := range rejected {
		i, found := slices.BinarySearchFunc(m.queue, v.sequence, func(q move, n uint64) int { return cmp.Compare(q.sequence, n) })
		if found {
			m.queue[i].abandoned = true
		}
	}
}

func (m *mover) groupOf(msg *ydb.Message) string {
	r := m.rules.record(msg)
	h := codec.Peek(r)
	return h.Group(&r, m.spec.FIFO)
}

// holdBack returns the moves of a batch that are not to be written: those in lost, whose targets do not exist, and the
// followers. It also returns how many moves the write may finish. A target takes a skipped number for written once it has
// a higher one, so the write ends at the first rejection if there are followers.
func (m *queueSink) holdBack(ctx context.Context, batch []move, p *movePlan, lost []move, records map[int64]ydb.Message) (rejected []move, done int, err error) {
	stopped := m.stoppedFrom(batch[0].sequence)
	for i := range lost {
		if s := p.stopBehind(&lost[i], batch); s != nil {
			s.missing = true
			stopped = append(stopped, *s)
		}
	}
	if len(stopped) == 0 {
		return lost, len(batch), nil
	}

	// A topic that has refused a message has no later one of its group. Any other may have a follower from an earlier attempt.
	var followers []move
	inDoubt := make(map[string][]move)
	isLost := sequencesOf(lost)
	for _, v := range batch {
		r, ordered := p.ordered[v.sequence]
		i := slices.IndexFunc(stopped, func(s stoppedGroup) bool { return s.covers(v.sequence, r) })
		if !ordered || i < 0 || isLost[v.sequence] {
			continue
		}

		v.rejection = stopped[i].rejection
		v.follows = true
		if stopped[i].missing {
			inDoubt[r.topic] = append(inDoubt[r.topic], v)
		} else {
			followers = append(followers, v)
		}
	}

	unwritten, err := m.absent(ctx, inDoubt, records)
	if err != nil || len(followers)+len(unwritten) == 0 {
		return lost, len(batch), err
	}

	rejected = slices.Concat(lost, followers, unwritten)
	slices.SortFunc(rejected, func(a, b move) int { return cmp.Compare(a.sequence, b.sequence) })
	first := slices.IndexFunc(batch, func(v move) bool { return v.sequence == rejected[0].sequence })
	return rejected, first + 1, nil
}

// refused returns the first of the moves, which its target has refused, and its followers among the others.
func (p *movePlan) refused(moves []move, reason error) []move {
	first := moves[0]
	first.rejection = reason
	s := p.stopBehind(&first, moves)

	rejected := []move{first}
	for _, v := range moves {
		r, ordered := p.ordered[v.sequence]
		if s != nil && ordered && s.covers(v.sequence, r) {
			v.rejection = reason
			v.follows = true
			rejected = append(rejected, v)
		}
	}
	return rejected
}

// stopBehind sets and returns v.stops of a rejected move, for the rest of the batch. It is nil if the move has no order to keep.
func (p *movePlan) stopBehind(v *move, batch []move) *stoppedGroup {
	if r, ordered := p.ordered[v.sequence]; ordered {
		v.stops = &stoppedGroup{route: r, after: v.sequence, upto: batch[len(batch)-1].sequence, rejection: v.rejection}
	}
	return v.stops
}

func sequencesOf(moves []move) map[uint64]bool {
	set := make(map[uint64]bool, len(moves))
	for _, v := range moves {
		set[v.sequence] = true
	}
	return set
}

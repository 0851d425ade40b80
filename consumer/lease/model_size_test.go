package lease_test

import (
	"fmt"
	"math"

	"sqsgate/consumer/lease"
)

// size returns the bytes that the message counts for in a response.
func (q *model) size(m *message) int64 { return max(m.Size, q.cfg.MaxBytes/64) }

// large reports whether the message counts with its own size rather than the minimum.
func (q *model) large(m *message) bool { return q.cfg.MaxBytes > 0 && m.Size > q.cfg.MaxBytes/64 }

func (q *model) oversized(m *message) bool {
	return q.cfg.MaxBytes > 0 && q.size(m) > q.cfg.MaxBytes
}

// leaves reports whether the message is moved, held or deleted instead of being delivered.
func (q *model) leaves(m *message) bool { return q.exhausted(m) || q.oversized(m) }

// oversize checks and follows one Oversize effect.
func (q *model) oversize(e lease.Effect) error {
	m := q.find(e.Offset)
	if m == nil || !q.oversized(m) || !q.inTurn(m) || q.exhausted(m) || e.Size != m.Size {
		return fmt.Errorf("oversize %+v of %+v", e, m)
	}
	moves := q.cfg.MoveOversize && q.cfg.MaxReceives > 0 && !m.Immovable
	if moves != (e.Sequence > 0) {
		return fmt.Errorf("oversize %+v of %+v, want a move: %v", e, m, moves)
	}
	m.over, m.gone = moves, !q.cfg.MoveOversize
	if q.mustHold(m) {
		m.tooLarge, m.until, m.forced = true, math.MaxInt64, true
	}
	return nil
}

// room returns the bytes that are left in a response.
func (q *model) room(in lease.Input, handed []*message) int64 {
	room := q.cfg.MaxBytes
	if in.Room > 0 {
		room = min(room, in.Room)
	}
	for _, m := range handed {
		room -= q.size(m)
	}
	return room
}

// mustHold reports whether a message can be neither delivered, nor dead-lettered, nor skipped.
func (q *model) mustHold(m *message) bool {
	return q.oversized(m) && q.cfg.MoveOversize && (q.cfg.MaxReceives == 0 || m.Immovable)
}

// releaseOversized ends the holds that the configuration does not require.
func (q *model) releaseOversized() {
	for _, m := range q.msgs {
		if m.tooLarge && !m.gone && !q.mustHold(m) {
			m.tooLarge, m.until, m.returned = false, 0, true
			m.gone = q.expired(m)
		}
	}
}

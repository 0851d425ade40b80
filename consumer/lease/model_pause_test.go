package lease_test

import (
	"slices"

	"pgregory.net/rapid"

	"sqsgate/consumer/lease"
)

// pausing is the model's record of a message's pauses.
type pausing struct {
	paused    bool // a pause has ended the last receive
	suspect   bool // it has paused at the head of its group
	pauses    uint32
	lateSince int64   // the first pause in the last quarter of the retention
	times     []int64 // of all receives, including the undone ones
}

// groupWait is how much patience a FIFO group has used up, and when it last did.
type groupWait struct{ total, last int64 }

// undo asks to undo a receive, usually the last of its message, and with a pause.
func (d *driver) undo(t *rapid.T) {
	offset, attempt := d.handle(t)
	d.now += rapid.Int64Range(0, 20).Draw(t, "took")
	d.step(t, lease.Input{
		Kind: lease.Undo, Offset: offset, Attempt: attempt, Received: d.timeOfHandle(t, offset),
		Visibility: rapid.SampledFrom([]int64{0, 5, 30, 250, 43_200_000}).Draw(t, "longest"),
	})
}

// failAgain receives messages and pauses them all, as a worker does in an outage.
func (d *driver) failAgain(t *rapid.T) {
	for range rapid.IntRange(1, 4).Draw(t, "rounds") {
		d.step(t, lease.Input{Kind: lease.Receive, Max: 3, Visibility: 300})
		received := d.now
		d.now++
		for _, m := range d.q.msgs {
			if m.leased && m.last == received {
				delivery := lease.Delivery{Offset: m.Offset, Receives: m.receives, Received: received}
				d.step(t, pauseOf(delivery, 30))
			}
		}
		d.now += rapid.SampledFrom([]int64{0, 30, 130}).Draw(t, "idle")
	}
}

// timeOfHandle draws the time of one of a message's receives.
func (d *driver) timeOfHandle(t *rapid.T, offset int64) int64 {
	m := d.q.find(offset)
	if m == nil || len(m.times) == 0 {
		return 1
	}
	if rapid.IntRange(0, 2).Draw(t, "latest") > 0 {
		return m.last
	}
	return rapid.SampledFrom(m.times).Draw(t, "received")
}

// replaced reports whether an input has the handle of an undone FIFO receive, whose message is in flight again.
func (q *model) replaced(in lease.Input) bool {
	if !q.cfg.FIFO || in.Received == 0 || in.Kind == lease.Undo {
		return false
	}
	m := q.touch(in.Offset)
	if m == nil || !m.leased || m.receives != in.Attempt {
		return false
	}
	mayBeRewound := m.inherited && (in.Received-m.last)%lease.RewindStep == 0
	return in.Received != m.last && !mayBeRewound
}

func (q *model) undo(in lease.Input) lease.Outcome {
	m := q.touch(in.Offset)
	if m == nil || in.Received != m.last {
		return lease.Gone
	}
	if outcome, late := q.tooLateToUndo(m, in.Attempt); late {
		return outcome
	}
	if in.Received >= q.now {
		return lease.Moving
	}

	if in.Visibility == 0 {
		q.uncount(m)
		return lease.Done
	}

	length := min(int64(100)<<min(m.pauses, 30), in.Visibility)
	if q.cfg.MaxReceives > 0 && q.cfg.Retention > 0 {
		length = min(length, max(1, q.timeLeft(m, q.now)/8))
	}
	if !q.pauseCounts(m) {
		q.uncount(m)
	}
	q.hide(m, q.now+length)
	m.leased = false
	m.by = nil
	m.paused = true
	m.suspect = m.suspect || !q.follows(m)
	m.pauses++
	return lease.Done
}

func (q *model) timeLeft(m *message, from int64) int64 { return q.sent(m) + q.cfg.Retention - from }

// inLastShare reports whether a message that can become a dead letter has at most 1/share of its retention left.
func (q *model) inLastShare(m *message, at, share int64) bool {
	return q.cfg.MaxReceives > 0 && q.cfg.Retention > 0 && q.timeLeft(m, at) <= q.cfg.Retention/share
}

func (q *model) follows(m *message) bool {
	return q.cfg.FIFO && slices.ContainsFunc(q.msgs, func(e *message) bool {
		return e.Group == m.Group && e.Offset < m.Offset && !e.gone && e.move == 0
	})
}

func (q *model) pauseCounts(m *message) bool {
	if !q.inLastShare(m, q.now, 4) {
		return false
	}
	if m.lateSince == 0 {
		m.lateSince = q.now
	}
	if q.stuckSince == 0 {
		q.stuckSince = q.now
	}

	patience := q.cfg.Retention / 32
	if q.follows(m) {
		return false
	}
	counts := q.now >= m.lateSince+patience || q.now >= q.stuckSince+3*patience
	if !q.cfg.FIFO {
		return counts
	}

	w := q.waits[m.Group]
	lastQuarter := q.sent(m) + q.cfg.Retention - q.cfg.Retention/4
	w.total = min(w.total, max(0, w.last-lastQuarter))
	counts = counts || w.total > q.timeLeft(m, q.now)/3
	if counts && q.now >= w.last+patience {
		if q.waits == nil {
			q.waits = make(map[lease.Hash]groupWait)
		}
		q.waits[m.Group] = groupWait{total: w.total + patience, last: q.now}
	}
	return counts
}

// followWaits checks the groups' delays after a step. A delay ends with its group's last message. The machine may have
// removed an expired message that the model still has, and a message that the step has loaded comes too late.
func (d *driver) followWaits(t *rapid.T, in lease.Input) {
	for group, want := range d.q.waits {
		keepsDelay := func(m *message) bool {
			isNew := in.Kind == lease.Load && m.Offset == in.Message.Offset
			return m.Group == group && !m.gone && !d.q.stale(m) && !isNew
		}
		total, last := d.m.GroupDelay(group)
		if last == 0 && !slices.ContainsFunc(d.q.msgs, keepsDelay) {
			delete(d.q.waits, group)
		} else if got := (groupWait{total, last}); got != want {
			t.Fatalf("a group's delay is %+v, want %+v", got, want)
		}
	}
}

// recoverPauses checks and follows what a recovered machine knows of the pauses. It must know of one that has ended a
// message's last receive, and may have forgotten the others.
func (d *driver) recoverPauses(t *rapid.T) {
	d.q.stuckSince = 0
	d.q.waits = nil
	for _, m := range d.q.msgs {
		if m.gone {
			continue
		}

		paused := m.paused && !m.forced && m.move == 0
		got := d.m.Tries(m.Offset) - m.receives
		if got > min(m.pauses, 1) || (paused && got == 0) {
			t.Fatalf("%d pauses after the restart of %+v", got, m)
		}
		m.pauses = got
		m.suspect = got > 0

		m.lateSince = 0
		if at := min(m.until, d.q.now); paused && d.q.inLastShare(m, at, 4) {
			m.lateSince = at
		}
	}
}

// checkPauses checks that a peek and a move task tell the paused messages from the rejected ones.
func (d *driver) checkPauses(t *rapid.T) {
	var withClients int64
	for _, m := range d.q.msgs {
		paused := d.q.flies(m) && m.paused && !m.forced
		if paused || (d.q.flies(m) && m.leased) {
			withClients++
		}

		s, found := d.m.Peek(d.q.now, m.Message, lease.Filter{})
		rejected := d.q.flies(m) && m.forced && m.until > d.q.now
		if found && (s.Paused != paused || s.Rejected != rejected || s.Pauses != m.pauses) {
			t.Fatalf("peeked %+v at %+v", s, m)
		}
	}

	if got := d.m.CensusBelow(d.m.Cursor()).NotVisible; got != withClients {
		t.Fatalf("a move task waits for %d messages, want %d", got, withClients)
	}
}

package lease

import (
	"cmp"

	"sqsgate/consumer/internal/fairness"
)

// Messages that have paused wait in a list of their own, and so do the FIFO groups that begin with one. However many there
// are, they therefore delay no other message by more than their share. Those of noisy tenants have a second list, and
// the two lists alternate. So one tenant's outage does not hold up another's retry.

// pauseTurns divides the deliveries while both kinds of messages wait. It is not durable.
type pauseTurns struct {
	// overtaken counts the turns that others have had since a message that has paused was delivered. So a turn is not lost
	// if its message does not fit into the response.
	overtaken int
	// yieldUntil is the time until which the messages that have paused get no turn.
	yieldUntil int64
	// noisyIsNext means that Machine.resumedNoisy goes before Machine.resumed.
	noisyIsNext bool
}

// delivered records the delivery of a message that has paused. from is its node.list.
func (t *pauseTurns) delivered(from uint16) {
	t.overtaken = 0
	t.noisyIsNext = from == resumedList
}

// take reports whether a message that has paused goes next, even if others wait. It gets every fifth turn.
func (t *pauseTurns) take(now int64) bool {
	if t.overtaken < freshPerFailure || now < t.yieldUntil {
		t.overtaken++
		return false
	}
	return true
}

// yield lets the other messages go first for as long as a retry took that has ended in another pause. A call to a system
// that is down often hangs, so a fifth of the deliveries could otherwise take nearly all of the clients' time.
func (t *pauseTurns) yield(now, took int64) {
	t.yieldUntil = max(t.yieldUntil, now+min(took, maxFailingGap))
}

// nextGroup returns the ready FIFO group that goes next. others and resumed are how many groups of each kind the current
// receive may still serve, and it decrements one of them.
func (t *pauseTurns) nextGroup(m *Machine, others, resumed *int) uint32 {
	if *resumed > 0 && (*others == 0 || t.take(m.now)) {
		*resumed--
		return m.groups.resumedList.first()
	}
	*others--
	return m.groups.readyList.first()
}

// nextStandard returns the next message to deliver from a standard queue, or 0 if scope permits none.
func (t *pauseTurns) nextStandard(m *Machine, scope fairness.Scope) uint32 {
	resumed := t.nextResumed(m)
	if resumed == 0 {
		return m.nextUnpaused(scope)
	}
	if scope == fairness.WhileOrdinary && !m.hasOrdinary() {
		return 0
	}

	if t.take(m.now) {
		return resumed
	}
	return cmp.Or(m.nextUnpaused(scope), resumed)
}

// nextResumed returns the next message of a standard queue among those that have paused, or 0.
func (t *pauseTurns) nextResumed(m *Machine) uint32 {
	first, second := m.resumed.first(), m.resumedNoisy.first()
	if t.noisyIsNext {
		first, second = second, first
	}
	return m.nodes.nodes[cmp.Or(first, second)].ref
}

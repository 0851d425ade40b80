package lease

// A message that is visible again after a receive is a retry. It may fail without end, so it is no sign of progress:
// it does not count as queued (aside.go), and it shares the receives with the fresh messages.

const (
	// freshShare is how many messages are taken from the requeue ring before a fresh one gets its
	// turn. The ring goes first so that failed messages are retried soon.
	freshShare = 16
	// freshPerFailure is how many fresh messages are owed a turn when one that keeps failing goes before them. They
	// get those turns once freshShare such messages have done so.
	freshPerFailure = 4
)

// receives returns how often a loaded message was received.
func (m *Machine) receives(ref uint32) int {
	n := m.window.at(ref).node
	if n == 0 {
		return 0
	}
	return int(m.nodes.nodes[n].receives)
}

// keepsFailing reports whether a message has been retried already, and is not about to become a dead letter.
func (m *Machine) keepsFailing(ref uint32) bool {
	receives := m.receives(ref)
	return receives > 1 && (m.cfg.MaxReceives == 0 || receives < int(m.cfg.MaxReceives))
}

// retryLater appends a node to the requeue ring.
func (m *Machine) retryLater(n uint32) {
	m.nodes.push(&m.requeue, requeueList, n)
	m.retries++
}

// retryOr returns the first message of the requeue ring if it has its turn, and otherwise fresh, which may be 0.
// A quiet tenant's message that keeps failing shares its turns with the noisy tenants too, which it would otherwise starve.
func (m *Machine) retryOr(fresh uint32) uint32 {
	n := m.requeue.first()
	ref := m.nodes.nodes[n].ref
	failing := n != 0 && m.keepsFailing(ref) && !m.noisy(m.window.at(ref).group)
	if failing && fresh == 0 {
		fresh = m.nextNoisy()
	}

	freshFirst := m.requeued >= freshShare || m.owed >= freshShare*freshPerFailure
	if n == 0 || (fresh != 0 && freshFirst) {
		m.requeued = 0
		m.owed = max(0, m.owed-1)
		return fresh
	}

	m.requeued++
	if failing && fresh != 0 {
		m.owed += freshPerFailure
	}
	return ref
}

package simulation_test

import (
	"slices"
	"time"
)

// ledger records the messages of a round, and what became of them.
type ledger struct {
	messages []*roundMessage // in the order of their requests
	handled  []handling      // in order
}

// roundMessage is a message that a client has sent or published.
type roundMessage struct {
	id, group, body string
	sent            time.Time
	// repeat sends the request again. It is nil unless the receiver must recognize the repetition as a duplicate.
	repeat    func() error
	published bool
	raw       bool // how the subscription formatted messages when this one was published

	// own is the debt of jobs. A move passes it on, so the dead-letter queues can pay it too. shared is the debt of the sibling.
	own, shared debt
	// holders are the queues in which the message may be when the call is made.
	holders []string
	// poison means that the workers of jobs fail it until it is a dead letter. It thereby leaves the order of its group.
	poison   bool
	failures int
}

// debt is how often a message must and may be handled.
type debt struct{ least, most, handled int }

// handling is a message that a worker has received and deleted.
type handling struct {
	*roundMessage
	queue string
}

func (l *ledger) find(id string) *roundMessage {
	i := slices.IndexFunc(l.messages, func(m *roundMessage) bool { return m.id == id })
	if i < 0 {
		return nil
	}
	return l.messages[i]
}

// unpaid reports whether a queue still owes a message.
func (l *ledger) unpaid() bool {
	return slices.ContainsFunc(l.messages, func(m *roundMessage) bool {
		return m.own.handled < m.own.least || m.shared.handled < m.shared.least
	})
}

func (r *round) debtOf(m *roundMessage, queue string) *debt {
	if queue == r.sibling {
		return &m.shared
	}
	return &m.own
}

// noteHandled records that a worker has deleted a message.
func (r *round) noteHandled(m *roundMessage, queue string) {
	r.events.Notef("%s is handled in %s", m.id, queue)
	d := r.debtOf(m, queue)
	d.handled++
	if d.handled == 1 {
		r.handled = append(r.handled, handling{m, queue})
	}
}

// forgive ends the debts of a queue for its messages that have at least the given age. Only an order to delete messages
// and their expiry may call it.
func (r *round) forgive(queue string, age time.Duration) {
	for _, m := range r.messages {
		if slices.Contains(m.holders, queue) && time.Since(m.sent) >= age {
			r.debtOf(m, queue).least = 0
		}
	}
}

func (r *round) checkLedger() {
	for _, m := range r.messages {
		r.checkDebt(m, r.jobs)
		r.checkDebt(m, r.sibling)
	}
	if r.fifo {
		r.checkGroupOrder()
	}
}

func (r *round) checkDebt(m *roundMessage, queue string) {
	switch d := r.debtOf(m, queue); {
	case d.handled < d.least:
		r.T.Errorf("%s is owed to %s, but was never delivered", m.id, queue)
	case d.handled > d.most:
		r.T.Errorf("%s was handled %d times for %s, want at most %d", m.id, d.handled, queue, d.most)
	}
}

// checkGroupOrder checks that each queue has delivered each group in the order of the requests.
func (r *round) checkGroupOrder() {
	type sequence struct {
		queue, group string
		poison       bool
	}
	latest := make(map[sequence]int)
	for _, h := range r.handled {
		s := sequence{h.queue, h.group, h.poison}
		position := slices.Index(r.messages, h.roundMessage)
		if position < latest[s] {
			r.T.Errorf("%s has delivered %s after %s", h.queue, h.id, r.messages[latest[s]].id)
		}
		latest[s] = max(latest[s], position)
	}
}

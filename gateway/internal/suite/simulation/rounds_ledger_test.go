package simulation_test

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// roundSlack is how far the age of a message in a queue may differ from the time since its request began.
const roundSlack = 5 * time.Second

// ledger records the messages of a round, and what became of them.
type ledger struct {
	messages []*roundMessage // in the order of their requests
	debts    []*debt         // in the order in which they arose
	handled  []*debt         // in the order in which workers deleted them
	replays  int
}

// debt is one delivery of a message that must take place, or may take place if it is optional.
type debt struct {
	record
	number int // its index in the ledger
	origin *roundQueue
	// holders are the queues in which the message may be, with the earliest time from which its age counts there. A move
	// passes the debt on. It has no holder once it has ended.
	holders map[*roundQueue]time.Time
	// deletedIn is the queue in which a worker or an operator has deleted it.
	deletedIn *roundQueue
	// source is the queue of which it may be a dead letter. It has then left the order of its group.
	source *roundQueue
	// replay is the number of the replay that has sent it, or 0.
	replay int
	moved  bool      // by a redrive policy or an operator, possibly
	due    time.Time // the end of its delay

	// These describe its latest receive.
	receivedIn  *roundQueue
	messageID   string
	hiddenUntil time.Time
	receives    int // in that queue
	failures    int
}

func (d *debt) heldBy(q *roundQueue) bool {
	_, held := d.holders[q]
	return held
}

func (d *debt) inFlight(q *roundQueue) bool {
	return d.receivedIn == q && time.Now().Before(d.hiddenUntil)
}

// settleIn records that the message is known to be in one of its holders.
func (d *debt) settleIn(q *roundQueue) { d.holders = map[*roundQueue]time.Time{q: d.holders[q]} }

func (r *round) owe(q *roundQueue, rec record) *debt {
	d := &debt{record: rec, number: len(r.debts), origin: q, holders: map[*roundQueue]time.Time{q: rec.sent}}
	r.debts = append(r.debts, d)
	return d
}

func (l *ledger) openDebts(selected func(*debt) bool) (open []*debt) {
	for _, d := range l.debts {
		if len(d.holders) > 0 && selected(d) {
			open = append(open, d)
		}
	}
	return open
}

func (l *ledger) debtsIn(q *roundQueue) []*debt {
	return l.openDebts(func(d *debt) bool { return d.heldBy(q) })
}

// unpaid returns the debts that must still be paid.
func (r *round) unpaid() []*debt {
	r.expire()
	return r.openDebts(func(d *debt) bool { return !d.optional })
}

func (*ledger) excuse(debts []*debt) {
	for _, d := range debts {
		d.optional = true
	}
}

// end records an order to delete a message in a queue, or its expiry if the queue is nil. If the message may be elsewhere,
// the debt becomes optional.
func (r *round) end(d *debt, q *roundQueue) {
	switch {
	case q != nil && q.throttled && d.origin != q: // The message is still in its source.
	case len(d.holders) > 1 || r.underway(d.record):
		d.optional = true
	default:
		clear(d.holders)
		d.deletedIn = q
	}
}

// expire applies the queues' retention periods.
func (r *round) expire() {
	for _, d := range r.debts {
		for q, since := range d.holders {
			left := q.retention - time.Since(since)
			switch {
			case q.retention == 0 || left > roundSlack:
			case left > -roundSlack || d.moved || d.late || d.replay > 0:
				d.optional = true
			default:
				r.end(d, nil)
			}
		}
	}
}

// allowMove records an order to move messages. Without a destination, dead letters return to their sources.
func (r *round) allowMove(debts []*debt, destination string) {
	for _, d := range debts {
		to := r.queues[destination]
		if destination == "" && d.source != nil {
			to = r.queues[d.source.name]
		}
		if to != nil {
			d.holders[to] = time.Now()
			d.moved = true
		}
	}
}

// applyRedrivePolicy records that a message may become a dead letter if it has used up its receives.
func (r *round) applyRedrivePolicy(d *debt) {
	q := d.receivedIn
	if !d.heldBy(q) || d.receives < q.maxReceives || r.queues[q.deadLetters] == nil {
		return
	}

	since := d.holders[q]
	if r.fifo {
		since = time.Now()
	}
	d.holders[r.queues[q.deadLetters]] = since
	d.source = q
	d.moved = true
}

// noteReplay records a replay of the selected messages that were deleted in one queue.
func (r *round) noteReplay(q, to *roundQueue, selected func(*debt) bool) {
	r.replays++
	for _, d := range r.debts {
		if d.deletedIn != q || !selected(d) {
			continue
		}

		rec := record{roundMessage: d.roundMessage, wrapped: d.wrapped, uncounted: true}
		for _, recipient := range r.queuesOn(to.log) {
			hadOriginal := recipient.created.Before(d.sent)
			if recipient != to && (hadOriginal || recipient.name == r.reader) {
				continue
			}
			expiring := q.retention > 0 && time.Since(d.sent) > q.retention-roundSlack
			rec.optional = d.optional || q.log.trimmed || expiring || recipient != to

			again := r.owe(recipient, rec)
			again.holders[recipient] = time.Now()
			again.replay = r.replays
			again.source = d.source
			again.failures = d.failures
		}
	}
}

// arrival is a message as a receiver sees it.
type arrival struct {
	messageID, body, group string
	attributes             map[string]roundAttribute
	wrapped                bool
}

// noteReceived checks that a queue owes a message that it has delivered, and returns that debt.
func (r *round) noteReceived(q *roundQueue, m *roundMessage, got arrival, hiddenUntil time.Time) *debt {
	r.events.Notef("%s is received from %s", m.id, q.name)
	if got.body != m.body || got.group != m.group || !maps.Equal(got.attributes, m.attributes) {
		r.T.Errorf("%s has delivered %s as %.80q of the group %q with the attributes %.40q, want %.80q, %q and %.40q",
			q.name, m.id, got.body, got.group, got.attributes, m.body, m.group, m.attributes)
	}

	d := r.debtFor(q, m, got)
	switch {
	case got.wrapped != d.wrapped:
		r.T.Errorf("%s has delivered %s with RawMessageDelivery=%v, want %v", q.name, m.id, !got.wrapped, !d.wrapped)
	case d.inFlight(q):
		r.T.Errorf("%s has delivered %s while it was in flight", q.name, m.id)
	case !d.moved && time.Now().Before(d.due):
		r.T.Errorf("%s has delivered %s before the end of its delay", q.name, m.id)
	}

	if d.receivedIn != q {
		d.receives = 0
	}
	d.receives++
	d.receivedIn = q
	d.messageID = got.messageID
	d.hiddenUntil = hiddenUntil
	d.optional = d.optional && q.retention > 0 // It has arrived, so only expiry can excuse it.
	d.settleIn(q)
	r.applyRedrivePolicy(d)
	return d
}

// lockedGroups returns a message in flight for each group that a FIFO queue must therefore hold back.
func (r *round) lockedGroups(q *roundQueue) map[string]*debt {
	locked := make(map[string]*debt)
	for _, d := range r.debtsIn(q) {
		if r.fifo && d.inFlight(q) && !d.optional {
			locked[d.group] = d
		}
	}
	return locked
}

// debtFor returns the debt that a delivery pays. A queue can owe a message several times, for example after a replay.
func (r *round) debtFor(q *roundQueue, m *roundMessage, got arrival) *debt {
	candidates := r.openDebts(func(d *debt) bool { return d.roundMessage == m && d.heldBy(q) })
	if len(candidates) == 0 {
		r.T.Errorf("%s has delivered %s, which it does not owe", q.name, m.id)
		return r.owe(q, record{roundMessage: m, wrapped: got.wrapped, late: true})
	}

	for _, fits := range []func(*debt) bool{
		func(d *debt) bool { return d.receivedIn == q && d.messageID == got.messageID },
		func(d *debt) bool { return d.receivedIn != q && !d.optional },
		func(d *debt) bool { return d.receivedIn != q },
	} {
		if i := slices.IndexFunc(candidates, fits); i >= 0 {
			return candidates[i]
		}
	}
	return candidates[0]
}

// noteHandled records that a worker has deleted a message, unless the debt had already ended or left that queue.
func (r *round) noteHandled(d *debt, q *roundQueue) {
	if !d.heldBy(q) {
		return
	}
	r.events.Notef("%s is handled in %s", d.id, q.name)
	clear(d.holders)
	d.deletedIn = q
	r.handled = append(r.handled, d)
}

func (r *round) checkLedger() {
	for _, d := range r.unpaid() {
		r.T.Errorf("%s is owed to %s, but was never delivered", d.id, d.origin.name)
	}
	if r.fifo {
		r.checkGroupOrder()
	}
}

// checkGroupOrder checks the order of each group among the messages that have taken the same way. A request that has failed
// has no place in that order.
func (r *round) checkGroupOrder() {
	type way struct {
		origin, source, queue *roundQueue
		group                 string
		replay                int
	}
	latest := make(map[way]*debt)
	for _, d := range r.handled {
		if !d.acknowledged {
			continue
		}

		w := way{d.origin, d.source, d.deletedIn, d.group, d.replay}
		if previous := cmp.Or(latest[w], d); d.number < previous.number {
			r.T.Errorf("%s has delivered %s after %s", d.deletedIn.name, d.id, previous.id)
		} else {
			latest[w] = d
		}
	}
}

package lease

import (
	"cmp"
	"iter"
	"slices"
)

// attemptWindow is how long an attempt ID stays valid after its receive, in ms.
const attemptWindow = 5 * 60 * 1000

// attempt is a FIFO receive with a ReceiveRequestAttemptId. A retry with that ID returns the same messages and receipt
// handles. The attempt ends as soon as one of its messages becomes visible or is changed in any other way.
type attempt struct {
	hash    Hash
	at      int64   // time of the receive
	offsets []int64 // the delivered messages, in order; at least one
	links
}

// attempts holds the receives that can be retried, ordered by time. Each has at least one
// leased message, so there are at most MaxInFlight.
type attempts struct {
	all    []attempt // a linked list in time order; [0] is its sentinel
	free   uint32    // head of the free list, linked through next
	byHash map[Hash]uint32
	// open is the receive attempt that is being recovered. An OpAttempt without a hash adds its messages to this attempt.
	open uint32
}

func newAttempts() attempts {
	return attempts{all: make([]attempt, 1), byHash: make(map[Hash]uint32)}
}

// begin creates an attempt without messages. Attempts arrive out of time order only during recovery.
func (s *attempts) begin(h Hash, at int64) uint32 {
	id := s.free
	if id != 0 {
		s.free = s.all[id].next
	} else {
		id = uint32(len(s.all))
		s.all = append(s.all, attempt{})
	}
	a := &s.all[id]
	*a = attempt{hash: h, at: at, offsets: a.offsets[:0]}
	before := &s.all[s.all[0].prev]
	for before.at > at {
		before = &s.all[before.prev]
	}
	a.insert(id, &before.links, &s.all[before.next].links)
	s.byHash[h] = id
	return id
}

// end removes an attempt. Its slot keeps the slice for reuse.
func (s *attempts) end(id uint32) {
	a := &s.all[id]
	a.remove(&s.all[a.prev].links, &s.all[a.next].links)
	delete(s.byHash, a.hash)
	*a = attempt{offsets: a.offsets[:0], next: s.free}
	s.free = id
	if s.open == id {
		s.open = 0
	}
}

// sorted returns the attempts in the order of their first messages.
func (s *attempts) sorted() []*attempt {
	var list []*attempt
	for id := s.all[0].next; id != 0; id = s.all[id].next {
		list = append(list, &s.all[id])
	}
	slices.SortFunc(list, func(a, b *attempt) int { return cmp.Compare(a.offsets[0], b.offsets[0]) })
	return list
}

// bind adds an in-flight message to the messages that a retry of the given receive returns.
func (m *Machine) bind(id uint32, offset int64, n uint32) {
	a := &m.attempts.all[id]
	a.offsets = append(a.offsets, offset)
	m.nodes.nodes[n].attempt = id
}

// unbind is called when a message changes. The receive that delivered it can then no longer be retried with its
// ReceiveRequestAttemptId.
func (m *Machine) unbind(n uint32) {
	x := &m.nodes.nodes[n]
	if id := x.attempt; id != 0 {
		x.attempt = 0
		m.forget(id)
	}
}

// forget removes a receive attempt, so that the receive can no longer be retried.
func (m *Machine) forget(id uint32) {
	for _, offset := range m.attempts.all[id].offsets {
		if n := m.node(offset); n != 0 && m.nodes.nodes[n].attempt == id {
			m.nodes.nodes[n].attempt = 0
		}
	}
	m.attempts.end(id)
}

// node returns the index of a message's delivery state in m.nodes, or 0 if it has none. The message need not be loaded.
func (m *Machine) node(offset int64) uint32 {
	if offset >= m.cursor {
		return m.ahead.states[offset]
	}
	if ref := m.window.find(offset); ref != 0 {
		return m.window.at(ref).node
	}
	return 0
}

// forgetOld forgets the ReceiveRequestAttemptIds that have expired.
func (m *Machine) forgetOld() {
	s := &m.attempts
	for id := s.all[0].next; id != 0 && s.all[id].at+attemptWindow <= m.now; id = s.all[0].next {
		m.forget(id)
	}
}

// remember records the receive that just produced m.deliveries, so that it can be retried.
func (m *Machine) remember(h Hash) {
	id := m.attempts.begin(h, m.now)
	for i := range m.deliveries {
		offset := m.deliveries[i].Offset
		m.bind(id, offset, m.node(offset))
	}
	m.journalAttempt(id)
}

// journalAttempt journals a ReceiveRequestAttemptId and its messages, with one operation for each range of consecutive
// offsets. Only the first operation carries the ID.
func (m *Machine) journalAttempt(id uint32) {
	a := &m.attempts.all[id]
	op := Op{Kind: OpAttempt, Hash: a.hash, Offset: a.offsets[0], Count: 1, Time: a.at}
	for _, offset := range a.offsets[1:] {
		if offset == op.Offset+op.Count {
			op.Count++
			continue
		}
		m.emit(op)
		op = Op{Kind: OpAttempt, Offset: offset, Count: 1, Time: a.at}
	}
	m.emit(op)
}

// repeat responds to a retried receive with the messages of the original one and restarts their
// visibility timeout. It returns false if the attempt ID is unknown or no longer valid.
func (m *Machine) repeat(in Input) bool {
	id := m.attempts.byHash[in.AttemptID] // always 0 on standard queues
	if id == 0 {
		return false
	}

	// Check all messages before changing any, because a retry returns all of them or none.
	for _, offset := range m.attempts.all[id].offsets {
		if _, s, _ := m.lookup(offset); s != leased {
			// The message has just expired, or its visibility timeout ended before it was read again after a restart.
			if m.attempts.byHash[in.AttemptID] == id {
				m.forget(id)
			}
			return false
		}
	}

	visibility := max(in.Visibility, 0)
	for _, offset := range m.attempts.all[id].offsets {
		x := &m.nodes.nodes[m.node(offset)]
		if x.repeats < maxRepeats {
			x.repeats++
		}
		m.deliveries = append(m.deliveries, Delivery{
			Offset: offset, Receives: uint32(x.receives), Pauses: uint32(x.pauses),
			FirstReceived: x.first, Received: x.last,
			Deadline: min(m.now+visibility, x.last+maxLease, maxTime),
		})
	}

	if visibility == 0 {
		m.forget(id)
		for i := range m.deliveries {
			m.setDeadline(&m.deliveries[i], 0)
		}
	} else {
		for i := range m.deliveries {
			m.setDeadline(&m.deliveries[i], m.deliveries[i].Deadline)
		}
		// Recovery treats the visibility changes above as invalidating the ReceiveRequestAttemptId, so journal the ID again.
		m.journalAttempt(id)
	}

	m.respondWith(m.deliveries)
	return true
}

// Attempts iterates over the receives that can be retried, oldest first. Each Delivery has only Offset and Receives.
func (m *Machine) Attempts() iter.Seq2[Hash, []Delivery] {
	return func(yield func(Hash, []Delivery) bool) {
		s := &m.attempts
		for id := s.all[0].next; id != 0; id = s.all[id].next {
			var leases []Delivery
			for _, offset := range s.all[id].offsets {
				leases = append(leases, Delivery{Offset: offset, Receives: uint32(m.nodes.nodes[m.node(offset)].receives)})
			}
			if !yield(s.all[id].hash, leases) {
				return
			}
		}
	}
}

// AttemptSize returns how many messages a retry with an attempt ID would return at the time now. It changes nothing.
func (m *Machine) AttemptSize(h Hash, now int64) int {
	id := m.attempts.byHash[h]
	a := &m.attempts.all[id]
	isVisible := func(offset int64) bool { return m.nodes.nodes[m.node(offset)].at <= now }
	if id == 0 || a.at+attemptWindow <= now || slices.ContainsFunc(a.offsets, isVisible) {
		return 0
	}
	return len(a.offsets)
}

// EndAttempt prevents further retries with an attempt ID, and leaves the receive's messages in flight. It is for a receive
// of which a message in another partition has changed. TakeOps returns its op.
func (m *Machine) EndAttempt(h Hash) {
	id := m.attempts.byHash[h]
	if id == 0 {
		return
	}

	// Recovery ends an attempt at any visibility change, even if the deadline stays the same.
	offset := m.attempts.all[id].offsets[0]
	m.emit(Op{Kind: OpVisible, Offset: offset, Deadline: m.nodes.nodes[m.node(offset)].at})
	m.forget(id)
}

// setDeadline sets when an in-flight message becomes visible; 0 means now.
func (m *Machine) setDeadline(d *Delivery, deadline int64) {
	n := m.node(d.Offset)
	x := &m.nodes.nodes[n]
	x.at = deadline
	m.emit(Op{Kind: OpVisible, Offset: d.Offset, Deadline: deadline})
	if d.Offset >= m.cursor {
		return
	}
	m.detach(n)
	if deadline == 0 {
		m.surface(x.ref)
	} else {
		m.wheel.add(&m.nodes, n)
	}
}

// applyAttempt recovers an OpAttempt. The attempt is kept only if all of its messages are still leased by the same receive.
func (m *Machine) applyAttempt(op Op) {
	s := &m.attempts
	if op.Hash != (Hash{}) {
		if id := s.byHash[op.Hash]; id != 0 {
			m.forget(id)
		}
		s.open = s.begin(op.Hash, op.Time)
	}
	for offset := op.Offset; offset < op.Offset+op.Count && s.open != 0; offset++ {
		n := m.ahead.states[offset]
		if n == 0 || m.nodes.nodes[n].status != leased || m.nodes.nodes[n].attempt != 0 {
			m.forget(s.open)
			return
		}
		m.bind(s.open, offset, n)
	}
}

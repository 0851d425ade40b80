package lease

// Programs that were written for release 0.5 or an earlier one can use these names. The body cache uses Machine.Order.

// Outlook says when a loaded message is likely to be delivered, for a caller that caches bodies.
//
// Deprecated: Use Machine.Order.
type Outlook uint8

// The outlooks of a message.
const (
	// Soon means that the message is visible, is expected to be, or is just being delivered.
	Soon Outlook = iota
	// Later means that the message has a long delay, or waits behind a slow message of its FIFO
	// group.
	Later
	// Unlikely means that the message is removed, being moved, or in flight for a long time yet.
	Unlikely
)

const (
	// soonWithin is how long a message may stay invisible and still be expected soon, ms.
	soonWithin = 10_000
	// deliveredAfter is how long after its receive a message is taken to have been delivered, ms.
	deliveredAfter = 500
	// slowAfter is how long a message must have been in flight for its FIFO group to count as
	// slow, ms. One more read from the log adds little to such a group's processing time.
	slowAfter = 1000
)

// Outlook returns the outlook of the message at offset.
//
// Deprecated: Use Order.
func (m *Machine) Outlook(offset int64) Outlook {
	ref := m.window.find(offset)
	if ref == 0 {
		return Unlikely
	}
	r := m.window.at(ref)
	switch r.status() {
	case moving, oversized:
		return Unlikely
	case leased, held:
		// A message that was just received still needs its body, because the response waits for the journal.
		if x := &m.nodes.nodes[r.node]; x.at-m.now > soonWithin && m.now-x.last >= deliveredAfter {
			return Unlikely
		}
	case delayed:
		if m.DelayedUntil(offset)-m.now > soonWithin {
			return Later
		}
	case visible, parked, statuses:
		if m.cfg.FIFO && m.slow(r.group) {
			return Later
		}
	}
	return Soon
}

// slow reports whether the first message of a FIFO group has been in flight for slowAfter.
func (m *Machine) slow(g uint32) bool {
	first := m.window.at(m.groups.all[g].messages.first())
	return first.status() == leased && m.now-m.nodes.nodes[first.node].last >= slowAfter
}

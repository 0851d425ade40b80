package lease

// Census holds the three SQS message counts of a partition. Every pending message is in exactly one of them.
type Census struct {
	// Visible includes messages that wait for an earlier message of their group, and
	// unloaded messages that have no other state in the journal.
	Visible int64
	// NotVisible counts the messages that are in flight or are being moved to another queue.
	NotVisible int64
	Delayed    int64
	// Until is the earliest time at which the counts can change without an input, in ms
	// since the epoch.
	Until int64
}

// Census counts the messages of a log that ends at offset end. Call Step with a Sweep first: without it the counts can
// include expired dead letters.
func (m *Machine) Census(end int64) Census {
	loaded, ahead := m.Counts(), m.Ahead()
	delayed, until := m.delayedAhead()
	if at, ok := m.NextTimer(); ok {
		until = min(until, at)
	}
	if m.expiry.unordered && m.cfg.Retention > 0 {
		until = min(until, m.expiresAt(m.expiry.oldest))
	}
	if ahead.InFlight > 0 || m.Unconfirmed(m.now) {
		until = m.now // No timer tracks unloaded leases or messages that need a Confirm to expire.
	}
	return Census{
		Visible:    int64(loaded.Visible) + max(0, end-m.cursor-ahead.Gone-ahead.InFlight-ahead.Moving-delayed),
		NotVisible: int64(loaded.InFlight+loaded.Moving) + ahead.InFlight + ahead.Moving,
		Delayed:    int64(loaded.Delayed) + delayed,
		Until:      until,
	}
}

// delayedAhead counts the unloaded messages that the journal knows to be delayed, and
// returns when the first of them is due.
func (m *Machine) delayedAhead() (count, first int64) {
	first = maxTime
	for _, r := range m.ahead.delays.runs[m.ahead.delays.head:] {
		for offset := max(r.offset, m.cursor); r.due > m.now && offset < r.offset+int64(r.count); offset++ {
			if !m.ahead.dead.has(offset) && m.ahead.states[offset] == 0 {
				count++
				first = min(first, r.due)
			}
		}
	}
	return count, first
}

package lease

// confirmation lets messages expire only after the caller has confirmed the retention period, because another gateway may
// have raised it. Times are ms since the epoch.
type confirmation struct {
	required bool
	at       int64 // the time for which the retention period was last confirmed
	sentUpTo int64 // messages sent up to this time had expired at the last confirmation
	// arrived is the write time of the last dead letter that arrived already past the retention period. Retention may have
	// been raised just before that write, so an earlier confirmation does not apply to this message.
	arrived int64
}

// RequireConfirmation makes the machine keep and deliver the messages that are past the retention
// period, until Confirm covers them. Call it before the first Step.
func (m *Machine) RequireConfirmation() {
	m.expiry.confirmation = confirmation{required: true, sentUpTo: -1}
}

// Confirm reports a check of the queue's attributes: at the given time, the messages sent up to sentUpTo had expired.
// Both are in ms. The confirmation applies from the next Step. The result is true if more messages may now expire.
func (m *Machine) Confirm(at, sentUpTo int64) bool {
	c := &m.expiry.confirmation
	if at <= c.at || at < c.arrived {
		return false
	}
	before := c.sentUpTo
	c.at, c.sentUpTo = at, sentUpTo
	return c.sentUpTo > before
}

// Unconfirmed reports whether a loaded message may be past the retention period at now, and needs a Confirm to expire.
// Call Step with a Sweep after the Confirm, which also makes this result exact again.
func (m *Machine) Unconfirmed(now int64) bool {
	if !m.expiry.confirmation.required || m.cfg.Retention <= 0 {
		return false
	}
	at, ok := m.nextExpiry()
	if ok && at <= now {
		return true
	}
	if sent := m.moves.stall.oldest; sent != 0 && m.expiresAt(sent) <= now {
		return true
	}
	return m.expiry.unordered && m.expiresAt(m.expiry.oldest) <= now
}

// expiredUpTo returns the latest sent time of an expired message. Config.Retention must be positive.
func (m *Machine) expiredUpTo() int64 {
	sent := m.cfg.Grace.ExpiredUpTo(m.now, m.cfg.Retention)
	if c := &m.expiry.confirmation; c.required {
		return min(sent, c.sentUpTo)
	}
	return sent
}

// noteArrival keeps a newly arrived dead letter from expiring until the retention period has been confirmed again.
func (m *Machine) noteArrival(written, sent int64) {
	c := &m.expiry.confirmation
	arrivedExpired := written != sent && m.expiresAt(sent) <= m.now
	if c.required && written > c.at && arrivedExpired {
		c.sentUpTo = min(c.sentUpTo, sent-1)
		c.arrived = max(c.arrived, min(written, m.now))
	}
}

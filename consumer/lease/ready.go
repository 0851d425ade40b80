package lease

// Ready reports whether a Receive would now return messages, or at least remove undeliverable
// ones. The caller keeps the long polls and issues a Receive for them when it is true.
func (m *Machine) Ready() bool {
	if m.leasable(1) <= 0 {
		return false
	}
	if m.cfg.FIFO {
		return m.groups.ready > 0
	}
	return m.counts[visible]+m.counts[parked] > m.tenants.unread
}

// PurgeMark is the offset below which the last purge removed everything.
func (m *Machine) PurgeMark() int64 { return m.purged }

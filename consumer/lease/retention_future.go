package lease

// A message whose sent time is in the future would outlive the retention period by the error of a clock. It existed when
// it was loaded, so it expires one period after that at the latest. This is not journaled, so a restart begins that period again.

const (
	// futureSlack is how far in the future a sent time may be without this rule, ms.
	futureSlack = 60_000
	// futureSpan is for how long further messages join a mark, ms.
	futureSpan = 1000
)

// futureMark says that the messages below an offset existed at a time. upto is 0 if there is no mark.
type futureMark struct{ upto, at int64 }

// markFuture covers the loaded messages with a mark if some are from the future. Those that are loaded after the mark's
// span get the next one.
func (m *Machine) markFuture() {
	e := &m.expiry
	if e.newest <= m.now+futureSlack || m.cfg.Retention <= 0 || m.window.live == 0 {
		return
	}

	if e.future.upto == 0 {
		e.future.at = m.now + futureSpan
	}
	if m.now <= e.future.at {
		e.future.upto = m.cursor
	}
}

// expireFuture removes the messages of a mark that has expired.
func (m *Machine) expireFuture() {
	mark := m.expiry.future
	if mark.upto > 0 && m.expired(mark.at) {
		m.expiry.future = futureMark{}
		m.removeExpired(mark.upto)
	}
}

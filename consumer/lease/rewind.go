package lease

// A journal can hold times of a clock that was ahead and has been corrected. Leases and deduplication IDs would then last
// too long. The corrections in this file are not journaled as ops, so they become durable only with the next snapshot.

// rewindStep is the unit in which Rewind shifts the time of a receive, in ms. The time in a receipt handle thus still matches
// it modulo this number, which is prime so that the time of another receive seldom does. See Machine.replaced.
const rewindStep = 1009

// Rewind corrects the recovered receive times after the clock was set back by the given milliseconds, so that each
// visibility timeout keeps its remaining time. The value may be negative. Call it before Recovered.
func (m *Machine) Rewind(ms int64) {
	wholeSteps := ms + (rewindStep-ms%rewindStep)%rewindStep // Rounding up keeps the receives in the past.
	for _, n := range m.ahead.states {
		x := &m.nodes.nodes[n]
		if x.status != moving && x.at > 0 {
			x.at = max(0, x.at-ms)
		}
		x.first = min(x.first, max(0, x.last-ms)) // The first receive may predate the clock error, so its time is only capped.
		x.last = max(0, x.last-wholeSteps)
	}

	for _, id := range m.attempts.byHash {
		a := &m.attempts.all[id]
		a.at = max(0, a.at-ms)
	}
}

// ForgetAfter drops the deduplication IDs and cursor times that are later than a write time, and reports whether there
// were any. Their true age is unknown. An ID that is remembered for too long loses a message, whereas a forgotten one only
// lets a duplicate through.
func (m *Machine) ForgetAfter(ms int64) (forgot bool) {
	forgot = m.seen.ForgetAfter(ms)

	for id, at := range m.checkpoint.times {
		if at > ms {
			delete(m.checkpoint.times, id)
			forgot = true
		}
	}

	// These times only decide when memory is freed.
	m.dups.written = min(m.dups.written, ms)
	for i := range m.dups.runs {
		m.dups.runs[i].at = min(m.dups.runs[i].at, ms)
	}
	for i := range m.ancestors.list {
		m.ancestors.list[i].last = min(m.ancestors.list[i].last, ms)
	}
	m.ancestors.until = min(m.ancestors.until, ms+m.cfg.DeduplicationWindow)

	return forgot
}

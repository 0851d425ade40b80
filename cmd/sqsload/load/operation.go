package load

import (
	"runtime"
	"time"

	"sqsgate/cmd/sqsload/report"
)

// outcome is how an operation ended. If its calls differ, the highest value counts.
type outcome int

const (
	completed outcome = iota
	interrupted
	failed
	timedOut
	outcomes // their number
)

// timeoutCode is the error code of a call that got no response in time.
const timeoutCode = "timeout"

// operation is the step of a scenario that a meter's worker is performing. Only that worker uses it.
type operation struct {
	due, started time.Time
	scheduled    bool // the load has a rate
	requested    bool // its first request has ended
	outcome      outcome
	skippedWork  time.Duration // processing time that the end of the load cut off

	entries  int // of its largest send or delete
	rejected int // entries that the server rejected in those calls
	failures int // calls and entries that did not succeed
}

// acceptedShare returns the accepted part of an operation whose only failures are rejected entries, and otherwise 0.
func (op *operation) acceptedShare() float64 {
	if op.rejected == 0 || op.failures > op.rejected {
		return 0
	}
	return float64(max(op.entries-op.rejected, 0)) / float64(op.entries)
}

// startOperation begins an operation. Its calls determine its outcome.
func (m *meter) startOperation(due time.Time, scheduled bool) {
	m.current = operation{due: due, started: due, scheduled: scheduled}
	if scheduled {
		m.current.started = time.Now()
	}
}

// requestEnded divides the latency of an operation's first request into the start delay and the response time.
func (m *meter) requestEnded(at time.Time, succeeded bool) {
	op := &m.current
	first := !op.requested
	op.requested = true
	if !first || !op.scheduled {
		return
	}

	m.done(callStartDelay, op.due, op.started, 0)
	m.done(callResponse, op.started, at, 0)
	if succeeded {
		m.fastest = shorter(m.fastest, at.Sub(op.started))
	}
}

// shorter returns the shorter of two times, of which 0 means unknown.
func shorter[T time.Duration | float64](a, b T) T {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// cycled counts a cycle. Its latency includes the whole processing time, even if the load ended first.
func (m *meter) cycled(due, end time.Time, messages int) {
	m.done(callCycle, due.Add(-m.current.skippedWork), end, messages)
}

// degrade records that a call of the operation did not succeed.
func (m *meter) degrade(to outcome) {
	m.current.outcome = max(m.current.outcome, to)
	m.current.failures++
}

// countEntries records the size of a send or delete that got a response, and how many of its entries were rejected.
func (m *meter) countEntries(entries, rejected int) {
	m.current.entries = max(m.current.entries, entries)
	m.current.rejected += rejected
}

// endOperation counts the operation, unless it had nothing to send.
func (m *meter) endOperation(at time.Time) {
	op := m.current
	m.current = operation{}
	if !op.requested && op.outcome == completed {
		return
	}

	if m.period.has(op.due) {
		m.outcomes[op.outcome]++
	}
	if m.period.has(at) && op.outcome == completed {
		m.achieved++
	}
	if m.period.has(at) {
		m.partial += op.acceptedShare()
	}
}

// account adds up the operations after all workers have stopped. scheduled is the number that the schedules
// had in the measured period.
func (r *run) account(out *report.Run, scheduled int64) *report.Operations {
	ops := &report.Operations{Target: r.options.Rate, Connections: len(r.pool.all()), ConnectionLimit: r.options.connectionLimit}
	for _, m := range r.meters() {
		ops.Completed += m.outcomes[completed]
		ops.Failed += m.outcomes[failed]
		ops.TimedOut += m.outcomes[timedOut]
		ops.Interrupted += m.outcomes[interrupted]
		ops.Achieved += m.achieved
		ops.Partial += m.partial
		ops.FastestMS = shorter(ops.FastestMS, m.fastest.Seconds()*1000)
		ops.FastestReceiveMS = shorter(ops.FastestReceiveMS, m.kinds[callReceive].fastest.Seconds()*1000)
		ops.FastestDeleteMS = shorter(ops.FastestDeleteMS, m.kinds[callDelete].fastest.Seconds()*1000)
	}

	started := ops.Completed + ops.Failed + ops.TimedOut + ops.Interrupted
	ops.Due = max(scheduled, started)
	ops.NeverStarted = ops.Due - started

	if out.Seconds > 0 {
		ops.CPUShare = out.Client.CPUSeconds / out.Seconds / float64(runtime.GOMAXPROCS(0))
	}
	return ops
}

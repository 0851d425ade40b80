package turns

import (
	"slices"
	"time"
)

// longWait is the shortest wait for a turn that Delays reports.
const longWait = time.Second

// Delays reports whether a read of a partition is late because of other reads: it has waited long for its turn, and still
// waits or has only just begun.
func (b *Budget) Delays(topic string, id int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	key := partition{topic, id}
	if time.Since(b.delayed[key]) < Timeout {
		return true
	}
	return slices.ContainsFunc(b.waiting, func(t *Turn) bool { return t.read.partition() == key && t.hasWaitedLong() })
}

// hasWaitedLong leaves out the time for which the read would have waited for its quota anyway. Budget.mu is held.
func (t *Turn) hasWaitedLong() bool {
	since := time.Now().Add(-longWait)
	return !t.requested.After(since) && t.budget.quotas[t.read.partition()].delay(since) == 0
}

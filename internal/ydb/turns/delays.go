package turns

import (
	"slices"
	"time"
)

// longWait is the shortest wait for a turn that IsDelayed reports.
const longWait = time.Second

// IsDelayed reports whether a read of a partition is late because of other reads: it has waited long for its turn, and still
// waits or has only just begun.
func (b *Budget) IsDelayed(topic string, id int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	key := partition{topic, id}
	if time.Since(b.delayedAt[key]) < Timeout {
		return true
	}
	return slices.ContainsFunc(b.waiting, func(t *Turn) bool { return t.read.partition() == key && t.hasWaitedLong() })
}

// hasWaitedLong is false if the read would have waited anyway, for its quota or like its canary read. Budget.mu is held.
func (t *Turn) hasWaitedLong() bool {
	if t.canary.running && time.Since(t.canary.began) >= Timeout {
		return false
	}

	since := time.Now().Add(-longWait)
	return !t.requestedAt.After(since) && t.budget.quotas[t.read.partition()].delay(since) == 0
}

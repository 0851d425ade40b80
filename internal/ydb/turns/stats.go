package turns

import "time"

// Stats describes a Budget for its metrics.
type Stats struct {
	LimitBytes   int64
	UsedBytes    int64
	OverdueBytes int64 // in addition to UsedBytes

	// These counters never decrease.
	Waited    time.Duration // by all turns together, including those that still wait
	Overdue   int64         // reads
	Cancelled int64         // reads
}

// Stats returns the current values.
func (b *Budget) Stats() Stats {
	b.mu.Lock()
	defer b.mu.Unlock()

	stats := b.totals
	stats.LimitBytes = b.limit
	stats.UsedBytes = b.used
	stats.OverdueBytes = b.health.overdueBytes

	for _, t := range b.waiting {
		stats.Waited += time.Since(t.requestedAt)
	}
	return stats
}

package turns

import "time"

// Only a few large reads fit into the budget, so finding a healthy partition among many that hang would take many timeouts.
// Small reads need no turn, and can test all partitions at once.

// canary is the state of a waiting turn's canary read.
type canary struct {
	began     time.Time // zero if the turn has had none
	running   bool
	responded bool
	took      time.Duration
}

// startCanary tests the partition of a waiting turn once, if reads are overdue and it has not responded since.
func (h *health) startCanary(t *Turn) {
	if len(h.overdue) == 0 || t.read.Canary == nil || !t.canary.began.IsZero() {
		return
	}
	if !t.suspect && h.outcomes[t.read.partition()].at.After(h.lastNewOverdueAt) {
		return
	}

	t.canary = canary{began: time.Now(), running: true}
	t.read.Canary()
}

// CanaryEnded reports whether the read that Read.Canary has started got a response. The turn waits until then. It does
// nothing on a nil Turn.
func (t *Turn) CanaryEnded(responded bool) {
	if t == nil {
		return
	}

	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !t.canary.running {
		return
	}

	t.canary.running = false
	t.canary.responded = responded
	t.canary.took = time.Since(t.canary.began)

	t.suspect = t.suspect || !responded
	b.admit()
}

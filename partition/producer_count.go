package partition

import "math"

// splitLimit is what a topic's settings allow.
type splitLimit struct {
	enabled   bool  // busy partitions split
	maxActive int64 // 0 if the server reports none
}

// shouldSplit reports whether the partition with these keys should split when it is busy. The caller holds mu.
//
// A narrow FIFO partition should not: one hot group would otherwise spend all of the topic's splits on ever smaller
// ranges around itself. That never stops an even load early, because a topic below its maximum has a wider partition.
func (t *topic) shouldSplit(keys span) bool {
	limit := t.splitLimit
	switch {
	case !limit.enabled:
		return false
	case limit.maxActive == 0:
		return true
	case int64(len(t.current.Active())) >= limit.maxActive:
		return false
	}

	narrow := keys.last.sub(keys.first).hi <= math.MaxUint64/uint64(limit.maxActive)
	return !narrow || !t.fifo.Load()
}

// configure applies the topic's description to the writer of an active partition. The caller holds topic.mu for writing.
//
// YDB splits only a partition with several producers, and they have no other use: one producer writes larger batches.
func (w *writer) configure() {
	t := w.topic

	inUse := 1
	if t.shouldSplit(w.span) {
		inUse = len(w.producers)
	}
	if w.inUse != 0 && w.inUse != inUse {
		w.gate.fence() // Groups move to other producers, and must not overtake their earlier messages.
	}
	w.inUse = inUse

	leastRate := 0.0
	if t.fifo.Load() {
		// The server's limit stays the same if the gateway allows more than the default.
		leastRate = heldBackShare * float64(min(t.pool.opts.FIFORate, defaultFIFORate))
	}
	w.gate.describe(t.quota, leastRate)
}

// markFIFO records that the topic gets FIFO sends. Lanes may have opened its writers earlier.
func (t *topic) markFIFO() {
	if t.fifo.Load() {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.fifo.Store(true)
	for _, w := range t.writers {
		w.configure()
	}
}

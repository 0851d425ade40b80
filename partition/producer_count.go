package partition

import (
	"math"
	"time"
)

// balanceSpan is the time window over which YDB compares the producers' written bytes when it chooses
// the boundary of a split.
const balanceSpan = time.Minute

// splitLimit holds a topic's autopartitioning settings.
type splitLimit struct {
	enabled   bool  // busy partitions split
	maxActive int64 // 0 if the server reports none
}

// shouldSplit reports whether the partition with these keys should split when it is busy. The caller holds mu.
//
// A FIFO partition stops splitting once its share of the key space is down to 1 / (maximum partition count), because
// one hot group would otherwise spend all of the topic's splits on ever smaller ranges around itself. An evenly loaded
// topic still reaches its maximum partition count, because until then it always has a wider partition.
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

// producersToUse returns the producers that new messages should go to. The caller holds topic.mu.
//
// YDB splits only a partition with several producers. If no split is wanted, one producer is better, because it writes
// larger batches. If a split is allowed later, that producer dominates YDB's statistics for balanceSpan, and YDB would
// split the key range right next to it. So only the two producers in the middle of the range are used during that time,
// which gives an even split. An application's pool never uses more than those two.
func (w *writer) producersToUse() []*producer {
	middle := len(w.producers) / 2
	switch {
	case !w.topic.shouldSplit(w.span), w.savesSession():
		return w.producers[middle : middle+1]
	case w.topic.pool.opts.Application, time.Since(w.singleUntil) < balanceSpan:
		return w.producers[max(0, middle-1) : middle+1]
	}
	return w.producers
}

// configure applies the topic's latest settings to the writer of an active partition. The caller holds
// topic.mu for writing.
func (w *writer) configure() {
	t := w.topic

	if len(w.inUse) == 1 {
		w.singleUntil = time.Now()
	}
	inUse := w.producersToUse()
	if w.inUse != nil && len(w.inUse) != len(inUse) {
		w.gate.fence() // Groups move to other producers, and must not overtake their earlier messages.
	}
	w.inUse = inUse

	leastRate := 0.0
	if t.fifo.Load() {
		// The server's own message rate limit does not rise if FIFORate is set above the default.
		leastRate = heldBackShare * float64(min(t.pool.opts.FIFORate, defaultFIFORate))
	}
	w.gate.describe(t.quota, leastRate)
}

// markFIFO records that the topic gets FIFO sends. It reconfigures the partition writers, which a message move or an
// SNS delivery may have created earlier.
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

package rotation

import "sync/atomic"

const (
	// failingPeriod is the number of receives from one turn of the failing messages to the next. It gives them a fifth of
	// the deliveries, as within a partition.
	failingPeriod = 5
	// sharedFailingPeriod replaces failingPeriod if the partitions that go first already deliver failing messages of
	// their own. The two shares would otherwise add up to over a third.
	sharedFailingPeriod = 20
)

// Turns is what a queue remembers from one receive to the next. The zero value is ready, and safe for concurrent use.
type Turns struct {
	last        atomic.Int64 // ID of the partition after which the round-robin continues
	lastFailing atomic.Int64 // ID of the partition that began the last turn of the failing messages
	passedOver  atomic.Int64 // receives that have put failing messages last since that turn
}

// ContinueAfter makes the next receive's round-robin begin after the partition with the given ID.
func (t *Turns) ContinueAfter(partition int64) { t.last.Store(partition) }

// failingGoFirst counts a receive in which failing messages compete with others, and reports whether it is their turn.
func (t *Turns) failingGoFirst(period int) bool {
	count := t.passedOver.Add(1)
	return count >= int64(period) && t.passedOver.CompareAndSwap(count, 0)
}

// contest describes the partitions that compete for a receive.
type contest struct {
	ready    int  // partitions with messages
	waiting  int  // those whose failing messages depend on the turn; at least 1
	shared   bool // another partition delivers failing messages without a turn
	draining bool // fairness.Offer.Draining holds for a waiting partition
}

// period returns the number of receives from one turn of the failing messages to the next.
func (c contest) period() int {
	period := failingPeriod
	if c.shared {
		period = sharedFailingPeriod
	}

	// Failing is no advantage: the partitions get no more than their share of a plain round-robin.
	period = max(period, c.ready/c.waiting)

	// Messages that will leave the queue keep over half of that share, but never get two receives in a row.
	if c.draining {
		period = min(period, (2*c.ready-1)/c.waiting)
	}
	return max(period, 2)
}

package fairness

import "cmp"

// A tenant is noisy if it has more than a tenth of the messages in flight and at least noisyFlight, or more than a
// tenth of the recent processing time and at least noisyEffort.
const (
	noisyFlight = 30
	noisyShare  = 10
	// noisyEffort is the least processing time that makes a tenant noisy. It preserves the delivery order of a nearly idle
	// queue, where almost any tenant has a tenth of the processing time and would count as noisy. AWS documents no such
	// threshold.
	noisyEffort = 10_000 // ms
)

// Usage is how much of the workers a tenant, a partition or a queue occupies.
type Usage struct {
	InFlight int
	Effort   int64 // recent processing time, in ms
}

// Plus returns the sum of two usages.
func (u Usage) Plus(other Usage) Usage {
	return Usage{InFlight: u.InFlight + other.InFlight, Effort: u.Effort + other.Effort}
}

// Compare orders usages by their messages in flight, and then by their processing time.
func (u Usage) Compare(other Usage) int {
	return cmp.Or(cmp.Compare(u.InFlight, other.InFlight), cmp.Compare(u.Effort, other.Effort))
}

// Noisy reports whether a tenant with this usage has too large a share of total.
func (u Usage) Noisy(total Usage) bool {
	if u.InFlight >= noisyFlight && u.InFlight*noisyShare > total.InFlight {
		return true
	}
	return u.Effort >= noisyEffort && u.Effort*noisyShare > total.Effort
}

// Meter gives a usage at any time until the number of messages in flight changes. An idle partition therefore need not
// publish its usage again as time passes.
type Meter struct {
	InFlight int
	Effort   Effort
}

// At returns the usage at now, which must not be before m.Effort.At.
func (m Meter) At(now int64) Usage {
	return Usage{InFlight: m.InFlight, Effort: m.Effort.Upto(now, m.InFlight)}
}

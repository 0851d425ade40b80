package course

import "sqsgate/cmd/sqsload/series"

const (
	// ReachedShare is the share of a target rate that counts as reaching it.
	ReachedShare = 0.95
	// MinHoldSeconds is the shortest time for which a rate counts as held. It outlasts the burst that a new partition accepts.
	MinHoldSeconds = 10

	// maxLagSeconds is how far a load may fall behind its schedule while the rate holds.
	maxLagSeconds = 1
)

// Hold is the last part of a load, in which it kept its rate and no call failed.
type Hold struct {
	From    float64 `json:"from"` // seconds since the start of the run
	Seconds float64 `json:"seconds"`

	// The active partitions, or 0 without partition statistics.
	Initial    int `json:"partitions_initial,omitempty"` // at the start of the run
	First      int `json:"-"`                            // when the rate began to hold
	Partitions int `json:"partitions,omitempty"`         // the last count that held the rate for MinHoldSeconds; 0 if none lasted so long
	Final      int `json:"partitions_final,omitempty"`   // at the end of the load
}

// Held returns the part of the measured time from which the target, in operations per second, held until
// the end. It returns nil if there is none.
func Held(s *series.Series, seconds, target float64) *Hold {
	points := steadyEnd(Measured(s, seconds), target)
	if len(points) == 0 {
		return nil
	}

	first, last := points[0], points[len(points)-1]
	h := &Hold{
		From: first.From, Seconds: last.To - first.From,
		Initial: initialPartitions(s), First: first.ActivePartitions(), Final: last.ActivePartitions(),
		Partitions: settledPartitions(points),
	}
	if h.Seconds < MinHoldSeconds || !keptUp(points, target*h.Seconds) {
		return nil
	}
	return h
}

// steadyEnd returns the intervals after the last error or lag, from the first that reached the target.
func steadyEnd(points []series.Point, target float64) (steady []series.Point) {
	lag := 0.0 // in operations
	for i, p := range points {
		shortfall := ReachedShare*target*(p.To-p.From) - operations(p)
		lag = max(lag+shortfall, 0)

		// One operation may straddle the end of an interval.
		switch {
		case len(p.Errors) > 0 || lag > maxLagSeconds*target+1:
			steady = nil
			lag = 0
		case steady == nil && shortfall < 1 && operations(p) > 0:
			steady = points[i:]
		}
	}
	return steady
}

// keptUp reports whether the intervals had enough of the operations that were due, and received what they sent.
func keptUp(points []series.Point, due float64) bool {
	const batch = 10 // may straddle the end

	var done, sent, received float64
	receiving := false
	for _, p := range points {
		done += operations(p)
		sent += float64(p.Calls["send"].Messages)
		received += float64(p.Calls["receive"].Messages)
		receiving = receiving || p.Calls["receive"].Calls > 0
	}

	lagging := receiving && received+batch < ReachedShare*sent
	return done+1 >= ReachedShare*due && !lagging
}

// operations counts the scheduled operations whose first request ended in an interval.
func operations(p series.Point) float64 { return float64(p.Calls["response time"].Calls) }

// settledPartitions returns the last number of active partitions that lasted for MinHoldSeconds, or 0. A count that
// lasted for a few seconds between splits proves nothing, because new partitions accept a burst.
func settledPartitions(points []series.Point) (settled int) {
	since := points[0]
	for _, p := range points {
		if p.ActivePartitions() != since.ActivePartitions() {
			since = p
		}
		if p.To-since.From >= MinHoldSeconds {
			settled = p.ActivePartitions()
		}
	}
	return settled
}

// initialPartitions counts the active partitions in the first interval that has statistics.
func initialPartitions(s *series.Series) int {
	for _, p := range s.Points {
		if n := p.ActivePartitions(); n > 0 {
			return n
		}
	}
	return 0
}

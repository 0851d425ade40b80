package course

import (
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/series"
)

const (
	// maxSpike is the most intervals that a spike of latency lasts.
	maxSpike = 3
	// minMissing is how many responses a pause must lack at the run's average rate. Large requests that wait for a write
	// quota leave intervals without a response too.
	minMissing = 3
)

// Pause is a time in which requests waited and none got a response. It consists of whole intervals, so the
// server may have paused for up to one more at each end.
type Pause struct {
	From, To float64 // seconds since the start of the run
}

// Pauses returns the pauses of a run in their order. The series may be nil.
func Pauses(s *series.Series) (pauses []Pause) {
	if s == nil {
		return nil
	}

	rate := responseRate(s.Points)
	for i := 0; i < len(s.Points); i++ {
		first := i
		for i < len(s.Points) && silent(s.Points[i]) {
			i++
		}
		if i == first {
			continue
		}

		// A load with a low rate is silent too, but no request waits for the end of the silence.
		pause := Pause{From: s.Points[first].From, To: s.Points[i-1].To}
		witnesses := s.Points[first:min(i+1, len(s.Points))]
		length := pause.To - pause.From
		waited := slices.ContainsFunc(witnesses, func(p series.Point) bool { return waitedFor(p, length/2) })
		if waited && length >= s.Step/2 && length*rate >= minMissing {
			pauses = append(pauses, pause)
		}
	}
	return pauses
}

// responseRate returns the sends or deletes that ended in an average second, whichever were more.
func responseRate(points []series.Point) float64 {
	var sends, deletes, seconds float64
	for _, p := range points {
		sends += float64(p.Calls["send"].Calls)
		deletes += float64(p.Calls["delete"].Calls)
		seconds += p.To - p.From
	}
	return max(sends, deletes) / seconds
}

// silent reports whether every SQS request that ended in an interval timed out.
func silent(p series.Point) bool {
	for code := range p.Errors {
		if !isTimeout(code) {
			return false
		}
	}
	return p.Calls["send"].Calls+p.Calls["receive"].Calls+p.Calls["delete"].Calls+p.Calls["renew"].Calls == 0
}

// waitedFor reports whether a request that ended in an interval timed out or took the given seconds.
// Receives do not count, because a long poll waits by design.
func waitedFor(p series.Point, seconds float64) bool {
	for code := range p.Errors {
		if isTimeout(code) {
			return true
		}
	}
	return max(p.Calls["send"].MaxMS, p.Calls["delete"].MaxMS) >= 1000*seconds
}

func isTimeout(code string) bool { return strings.HasSuffix(code, ": timeout") }

// PausedBeforeErrors reports whether the server paused before the end of the measured time, and before any call failed.
// Later errors may come from the operations that catch up with the schedule.
func PausedBeforeErrors(s *series.Series, seconds float64) bool {
	pauses := Pauses(s)
	points := Measured(s, seconds)
	if len(pauses) == 0 || len(points) == 0 {
		return false
	}

	begin := pauses[0].From
	failedEarlier := slices.ContainsFunc(points, func(p series.Point) bool { return p.To <= begin && len(p.Errors) > 0 })
	return begin < points[len(points)-1].To && !failedEarlier
}

// Spiked reports whether the p99 latency of a kind of call exceeded a bound only in a few consecutive intervals. That
// is the trace of a pause that left no interval silent, or that stopped the load generator too. A latency
// that stays high until the end is no spike, because an overloaded queue ends that way.
func Spiked(points []series.Point, call string, boundMS float64) bool {
	slow := func(p series.Point) bool { return p.Calls[call].P99MS > boundMS }
	first := slices.IndexFunc(points, slow)
	if first < 0 || slow(points[len(points)-1]) {
		return false
	}

	length := min(maxSpike, len(points)/2)
	return !slices.ContainsFunc(points[min(first+length, len(points)):], slow)
}

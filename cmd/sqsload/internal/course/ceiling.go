package course

import (
	"slices"

	"sqsgate/cmd/sqsload/series"
)

const (
	// burstIntervals is the number of intervals, from the first response, that the burst allowance may affect.
	burstIntervals = 2
	// minSteadyIntervals is the number of further intervals that a steady rate needs.
	minSteadyIntervals = 6
	// steadySpread is by how much the quartiles of a steady rate may differ.
	steadySpread = 0.03

	// A cluster that delays writes acknowledges them in lumps. The median of a long load is accurate despite that spread.
	longIntervals = 24
	longSpread    = 0.2
)

// Ceiling returns the messages per second to which a server limited the sends of a load, or 0 if it kept up with
// the offered rate. steady is false if the intervals are too few or too irregular to tell.
func Ceiling(points []series.Point, offered float64) (rate float64, steady bool) {
	points = sinceLastPause(points)
	if len(points) < burstIntervals+minSteadyIntervals {
		return 0, false
	}

	tolerance := steadySpread
	if len(points) >= longIntervals {
		tolerance = longSpread
	}

	rates := spanRates(points[burstIntervals:])
	rate = rates[len(rates)/2]
	spread := rates[len(rates)*3/4] - rates[len(rates)/4]
	switch {
	case rate >= ReachedShare*offered:
		return 0, true
	case spread >= tolerance*rate:
		return 0, false
	}
	return rate, true
}

// sinceLastPause returns the intervals after the last one without a response. A pause, such as the opening
// of a new queue, wastes some of the rate and renews the burst allowance.
func sinceLastPause(points []series.Point) []series.Point {
	for i, p := range slices.Backward(points) {
		if p.Calls["send"].Messages == 0 && len(p.Errors) == 0 {
			return points[i+1:]
		}
	}
	return points
}

// spanRates returns the sorted send rates of all spans of consecutive intervals. Late responses distort only the
// spans that begin or end near them, so the rates converge as the load goes on.
func spanRates(points []series.Point) (rates []float64) {
	for i, first := range points {
		var sent int64
		for _, last := range points[i:] {
			sent += last.Calls["send"].Messages
			rates = append(rates, float64(sent)/(last.To-first.From))
		}
	}

	slices.Sort(rates)
	return rates
}

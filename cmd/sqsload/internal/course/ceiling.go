package course

import (
	"sqsgate/cmd/sqsload/internal/median"
	"sqsgate/cmd/sqsload/series"
)

const (
	// limitedShare is the share of the offered messages below which an interval counts as limited.
	limitedShare = 0.9
	// minLimited is the number of intervals that tell a limit from a pause.
	minLimited = 3
)

// Ceiling returns the messages per second to which a server limited the sends of a load that offered more.
// It returns 0 if the server kept up.
func Ceiling(points []series.Point, offered float64) float64 {
	var limited []series.Point
	for _, p := range points {
		sent := float64(p.Calls["send"].Messages)
		throttled := p.Errors["send: RequestThrottled"] > 0
		switch {
		case !throttled && sent >= limitedShare*offered*(p.To-p.From):
			limited = nil
		case sent > 0 || limited != nil: // A new queue may take seconds to open.
			limited = append(limited, p)
		}
	}
	if len(limited) <= minLimited {
		return 0
	}
	limited = limited[1:] // The first interval has the rest of the burst.

	// The median over all spans is less affected by a late response than the mean or any one interval.
	var rates []float64
	for i, first := range limited {
		var sent int64
		for _, last := range limited[i:] {
			sent += last.Calls["send"].Messages
			rates = append(rates, float64(sent)/(last.To-first.From))
		}
	}
	return median.High(rates)
}

package course

import "sqsgate/cmd/sqsload/series"

// Measured returns the intervals of the measured time, which lasted for the given seconds. The last
// one ends with that time. The series may be nil.
func Measured(s *series.Series, seconds float64) (points []series.Point) {
	if s == nil {
		return nil
	}

	for _, phase := range s.Phases {
		if phase.Name != "measured" {
			continue
		}

		end := phase.From + seconds
		for _, p := range s.Points {
			middle := (p.From + p.To) / 2
			p.To = min(p.To, end)
			if middle >= phase.From && p.To > p.From {
				points = append(points, p)
			}
		}
	}
	return points
}

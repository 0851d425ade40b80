package page

import (
	"maps"
	"slices"

	"sqsgate/cmd/sqsload/report"
)

// distribution shows the latency that each share of the calls did not exceed.
func distribution(runs []*report.Run, suffixes []string) *chart {
	c := &chart{ID: "distribution", Title: "Latency distribution", Unit: "ms", Log: true, Shares: true}
	type curve struct {
		line   line
		points map[float64]float64
	}
	var curves []curve
	all := map[float64]struct{}{}
	for i, r := range runs {
		for color, kind := range kinds() {
			points := map[float64]float64{}
			for _, q := range r.Calls[kind].Distribution {
				if q.Percent >= 0 && q.Percent < 100 && q.MS > 0 {
					x := 1 / (1 - q.Percent/100)
					points[x] = q.MS
					all[x] = struct{}{}
				}
			}
			if len(points) > 0 {
				curves = append(curves, curve{line{Label: kind + suffixes[i], Color: color, Dashed: i > 0}, points})
			}
		}
	}
	xs := slices.Sorted(maps.Keys(all))
	for _, x := range xs {
		c.X = append(c.X, num(x))
	}
	for _, v := range curves {
		for _, x := range xs {
			y := gap()
			if ms, found := v.points[x]; found {
				y = num(ms)
			}
			v.line.Values = append(v.line.Values, y)
		}
		c.Lines = append(c.Lines, v.line)
	}
	return c
}

package page

import (
	"fmt"
	"math"
	"slices"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

// comparison lists the differences between the results of two runs.
type comparison struct {
	Rows []difference
	Same bool // scenario and settings that matter
}

// difference compares one result of two runs. Noise is twice the standard error of the
// ratio, estimated from the variation between each run's intervals. A smaller change is
// not significant.
type difference struct {
	Name, Unit    string
	A, B          float64
	Change, Noise float64 // percent of A
	Known         bool    // there are enough intervals for the noise
}

// Clear reports whether the difference is larger than the noise.
func (d difference) Clear() bool { return d.Known && math.Abs(d.Change) > d.Noise }

// Percent shows the change with its sign.
func (d difference) Percent() string { return fmt.Sprintf("%+.1f %%", d.Change) }

func compare(a, b *report.Run) *comparison {
	sameMessages := a.Scenario == b.Scenario && a.FIFO == b.FIFO && a.BodyBytes == b.BodyBytes && a.MeanBody() == b.MeanBody()
	sameGroups := a.Groups == b.Groups && a.Skew == b.Skew
	samePace := a.Connections == b.Connections && a.Rate == b.Rate
	c := &comparison{Same: sameMessages && sameGroups && samePace}

	pa, pb := measured(a), measured(b)
	for _, kind := range kinds() {
		rate := func(p series.Point) float64 { return float64(p.Calls[kind].Messages) / (p.To - p.From) }
		c.add(kind, "messages/s", diff(pa, pb, rate))
		c.add(kind+" p50", "ms", change(a.Calls[kind].P50MS, b.Calls[kind].P50MS))
		c.add(kind+" p99", "ms", change(a.Calls[kind].P99MS, b.Calls[kind].P99MS))
	}

	c.add("sqsload CPU usage", "cores", diff(pa, pb, func(p series.Point) float64 { return cores(p.Client) }))
	c.add("server CPU usage", "cores", diff(pa, pb, func(p series.Point) float64 { return cores(p.Server) }))
	return c
}

// add appends a row, unless neither run has a value for it.
func (c *comparison) add(name, unit string, d difference) {
	if d.A != 0 || d.B != 0 {
		d.Name, d.Unit = name, unit
		c.Rows = append(c.Rows, d)
	}
}

// change compares two values whose noise is unknown.
func change(a, b float64) difference {
	d := difference{A: a, B: b}
	if a > 0 {
		d.Change = 100 * (b/a - 1)
	}
	return d
}

// figure formats a value with at least four significant digits, and a large one without an exponent.
func figure(value float64) string {
	if value >= 1000 {
		return fmt.Sprintf("%.0f", value)
	}
	return fmt.Sprintf("%.4g", value)
}

// timed returns NaN if nothing was timed, which leaves a gap in a chart.
func timed(ms float64) float64 {
	if ms == 0 {
		return math.NaN()
	}
	return ms
}

func cores(u *series.Use) float64 {
	if u == nil {
		return math.NaN()
	}
	return u.Cores
}

func diff(a, b []series.Point, of func(series.Point) float64) difference {
	valuesA, valuesB := values(a, of), values(b, of)
	meanA, errorA := mean(valuesA)
	meanB, errorB := mean(valuesB)
	enoughValues := len(valuesA) > 4 && len(valuesB) > 4
	d := change(meanA, meanB)
	d.Known = enoughValues && meanA > 0 && meanB > 0
	if d.Known {
		d.Noise = 200 * meanB / meanA * math.Hypot(errorA/meanA, errorB/meanB)
	}
	return d
}

func values(points []series.Point, of func(series.Point) float64) (out []float64) {
	for _, p := range points {
		if v := of(p); !math.IsNaN(v) {
			out = append(out, v)
		}
	}
	return out
}

// mean returns the mean and its standard error. Adjacent values are correlated, so the
// error is computed from block means.
func mean(values []float64) (m, standard float64) {
	if len(values) == 0 {
		return 0, 0
	}
	for _, v := range values {
		m += v / float64(len(values))
	}
	size := max(1, len(values)/20)
	n := 0.0
	squares := 0.0
	for block := range slices.Chunk(values, size) {
		if len(block) < size {
			break
		}
		sum := 0.0
		for _, v := range block {
			sum += v
		}
		n++
		squares += (sum/float64(size) - m) * (sum/float64(size) - m)
	}
	if n < 2 {
		return m, 0
	}
	return m, math.Sqrt(squares / (n - 1) / n)
}

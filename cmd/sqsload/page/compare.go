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
	sameMessages := a.Scenario == b.Scenario && a.FIFO == b.FIFO && a.BodyBytes == b.BodyBytes
	sameGroups := a.Groups == b.Groups && a.Skew == b.Skew
	samePace := a.Connections == b.Connections && a.Rate == b.Rate
	c := &comparison{Same: sameMessages && sameGroups && samePace}
	type metric struct {
		name, unit string
		of         func(series.Point) float64
	}
	var metrics []metric
	for _, kind := range kinds() {
		call := func(value func(series.Call, float64) float64) func(series.Point) float64 {
			return func(p series.Point) float64 { return value(p.Calls[kind], p.To-p.From) }
		}
		metrics = append(metrics,
			metric{kind, "messages/s", call(func(c series.Call, s float64) float64 { return float64(c.Messages) / s })},
			metric{kind + " p50", "ms", call(func(c series.Call, _ float64) float64 { return timed(c.P50MS) })},
			metric{kind + " p99", "ms", call(func(c series.Call, _ float64) float64 { return timed(c.P99MS) })},
		)
	}
	metrics = append(metrics,
		metric{"sqsload CPU usage", "cores", func(p series.Point) float64 { return cores(p.Client) }},
		metric{"server CPU usage", "cores", func(p series.Point) float64 { return cores(p.Server) }},
	)
	pa, pb := measured(a), measured(b)
	for _, f := range metrics {
		if d := diff(pa, pb, f.of); d.A != 0 || d.B != 0 {
			d.Name, d.Unit = f.name, f.unit
			c.Rows = append(c.Rows, d)
		}
	}
	return c
}

// timed returns NaN for an interval without latencies, which excludes the interval.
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
	d := difference{A: meanA, B: meanB, Known: enoughValues && meanA > 0 && meanB > 0}
	if meanA > 0 {
		d.Change = 100 * (meanB/meanA - 1)
	}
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

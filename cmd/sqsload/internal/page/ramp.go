package page

import (
	"errors"
	"fmt"
	"slices"

	"sqsgate/cmd/sqsload/report"
)

// Ramp is one load at rising rates, on one partition count or several.
type Ramp struct {
	Runs        []*report.Run // the steps of each partition count in turn
	Table       [][]string    // the headings, and a row for each run
	Warning     string        // why the results may not hold
	Conclusions []string      // one for each partition count
}

// Render returns the HTML report, with throughput and latency by target rate.
func (p *Ramp) Render() ([]byte, error) {
	if len(p.Runs) == 0 {
		return nil, errors.New("a page needs at least one run")
	}

	s := &summary{Class: overallClass(p.Runs, p.Warning), Conclusions: p.Conclusions, Warning: p.Warning, Table: p.Table, Each: "step", First: p.Runs[0]}
	if group := p.Runs[len(p.Runs)-1].BusiestGroup; group != nil {
		s.Findings = []string{"Last step: " + group.String()}
	}
	for i, r := range p.Runs {
		last := i == len(p.Runs)-1 || p.Runs[i+1].Rate <= r.Rate
		if last || r.Verdict().Flawed || len(r.Notes) > 0 {
			s.Parts = append(s.Parts, part{fmt.Sprintf("%s at %.6g operations/s", countLabel(r), r.Rate), newRunView(r, "")})
		}
	}

	v := view{Title: title(p.Runs[:1]) + " by rate", Summary: s, Charts: p.charts()}
	return v.render()
}

func (p *Ramp) charts() []*chart {
	rate := p.chart("rate", "Throughput", "messages/s", func(r *report.Run) float64 { return r.Operation().MessagesPerSecond })
	rate.Lines = append(rate.Lines, line{Label: "target", Target: true, Values: rate.X})
	rate.Wide = true

	p99 := p.chart("p99", "p99 latency of an operation", "ms", func(r *report.Run) float64 { return timed(r.Operation().P99MS) })
	p99.Log = true
	if result := p.Runs[0].Result; result != nil {
		bound := slices.Repeat([]num{num(result.P99BoundMS)}, len(p99.X))
		p99.Lines = append(p99.Lines, line{Label: "bound", Target: true, Values: bound})
	}
	return []*chart{rate, p99}
}

// chart plots one result of each step, with a line for each ramp.
func (p *Ramp) chart(id, title, unit string, result func(*report.Run) float64) *chart {
	c := &chart{ID: id, Title: title, Unit: unit, Axis: "target messages/s"}
	for _, r := range p.Runs {
		c.X = append(c.X, num(targetMessages(r)))
	}
	slices.Sort(c.X)
	c.X = slices.Compact(c.X)

	for i, r := range p.Runs {
		if i == 0 || r.Rate <= p.Runs[i-1].Rate {
			c.Lines = append(c.Lines, line{Label: countLabel(r), Color: len(c.Lines), Values: slices.Repeat([]num{gap()}, len(c.X))})
		}
		c.Lines[len(c.Lines)-1].Values[slices.Index(c.X, num(targetMessages(r)))] = num(result(r))
	}
	return c
}

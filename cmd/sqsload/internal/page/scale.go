package page

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"sqsgate/cmd/sqsload/report"
)

// Scale is one load on several partition counts.
type Scale struct {
	Runs    []*report.Run
	Table   [][]string // the headings, and a row for each run
	Warning string     // why the results may not hold for a cluster

	Findings []string // sentences on the busiest group and partition
	// Utilization returns the load of the busiest partition as a fraction of its limit. It is nil if that is unknown.
	Utilization func(partitions int) float64

	// Inconclusive means that the runs allow no conclusion. The field Conclusion then says why.
	Inconclusive bool

	// These fields are set only for a load with a target.
	Target     float64 // messages per second
	P99MS      float64 // the bound
	Conclusion string
	Commands   string // lines on how to create and check the smallest queue that sustains the target; empty if none does
}

// Render returns the HTML report, with throughput and latency by partition count.
func (s *Scale) Render() ([]byte, error) {
	if len(s.Runs) == 0 {
		return nil, errors.New("a page needs at least one run")
	}

	all := &summary{Class: overallClass(s.Runs, s.Warning), Warning: s.Warning, Commands: s.Commands, Table: s.Table, Each: "count", First: s.Runs[0]}
	all.Findings = s.Findings
	all.Conclusions = []string{cmp.Or(s.Conclusion, s.highest())}
	switch {
	case s.Inconclusive && !anyBroken(s.Runs):
		all.Class = "open"
	case s.Conclusion != "" && s.Commands == "":
		all.Class = "bad"
	}
	for _, r := range s.Runs {
		all.Parts = append(all.Parts, s.part(r))
	}

	v := view{Title: title(s.Runs[:1]) + " by partition count", Summary: all, Charts: s.charts()}
	return v.render()
}

// highest is the conclusion of a comparison that recommends no count.
func (s *Scale) highest() string {
	best := slices.MaxFunc(s.Runs, func(a, b *report.Run) int { return cmp.Compare(a.Figure(), b.Figure()) })
	return fmt.Sprintf("The highest throughput was %.0f messages/s, with %s.", best.Figure(), partitionCount(best.Partitions))
}

// part returns the verdict of one run, which does not look good if a partition was over its limit.
func (s *Scale) part(r *report.Run) part {
	p := part{countLabel(r), newRunView(r, "")}
	if s.Utilization != nil && s.Utilization(r.Partitions) > 1 {
		p.Notes = append(p.Notes, "The load of the busiest partition is over its limit.")
		if p.Class == "good" {
			p.Class = "open"
		}
	}
	return p
}

func (s *Scale) charts() []*chart {
	rate := s.chart("rate", "Throughput", "messages/s", s.Target, (*report.Run).Figure)
	rate.Wide = true

	p99 := s.chart("p99", "p99 latency of an operation", "ms", s.P99MS, func(r *report.Run) float64 { return timed(r.Operation().P99MS) })
	p99.Log = true

	all := []*chart{rate, p99}
	if s.Utilization != nil {
		busiest := s.chart("busiest", "Load of the busiest partition", "% of its limit", 100, func(r *report.Run) float64 { return 100 * s.Utilization(r.Partitions) })
		busiest.Lines[0].Label = "calculated"
		busiest.Lines[1].Label = "limit"
		all = append(all, busiest)
	}
	return slices.DeleteFunc(all, (*chart).empty)
}

// chart plots one result of each run, and the target unless it is 0.
func (s *Scale) chart(id, title, unit string, target float64, result func(*report.Run) float64) *chart {
	runs := slices.Clone(s.Runs)
	slices.SortStableFunc(runs, func(a, b *report.Run) int { return cmp.Compare(a.Partitions, b.Partitions) })

	c := &chart{ID: id, Title: title, Unit: unit, Axis: "partitions", Counts: true, Lines: []line{{Label: "measured"}}}
	for _, r := range runs {
		c.X = append(c.X, num(r.Partitions))
		c.Lines[0].Values = append(c.Lines[0].Values, num(result(r)))
	}

	if target > 0 {
		c.Lines = append(c.Lines, line{Label: "target", Target: true, Values: slices.Repeat([]num{num(target)}, len(runs))})
	}
	return c
}

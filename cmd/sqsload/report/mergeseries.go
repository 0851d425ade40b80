package report

import (
	"math"
	"slices"
	"time"

	"sqsgate/cmd/sqsload/series"
)

// joinSeries aligns the runs on one time axis, using their machines' clocks. Rates are summed, and
// each interval gets the latencies of its slowest run. Phases, partitions and splits come from the
// first run that has them.
func joinSeries(runs []*Run) *series.Series {
	begin := time.Time{}
	out := &series.Series{Merged: true}
	for _, r := range runs {
		if r.Series == nil {
			return nil
		}
		if at := begun(r); begin.IsZero() || at.Before(begin) {
			begin = at
		}
		out.Step = max(out.Step, r.Series.Step)
	}
	points := map[int]*series.Point{}
	for _, r := range runs {
		late := begun(r).Sub(begin).Seconds()
		families := out.Tree == nil && r.Series.Tree != nil
		for _, p := range r.Series.Points {
			n := int(math.Round((late + p.From) / out.Step))
			if points[n] == nil {
				points[n] = &series.Point{From: float64(n) * out.Step, To: float64(n+1) * out.Step}
			}
			add(points[n], p, families)
		}
		if out.Phases == nil {
			for _, p := range r.Series.Phases {
				out.Phases = append(out.Phases, series.Phase{Name: p.Name, From: p.From + late, To: p.To + late})
			}
		}
		if families {
			takeFamily(out, r.Series, late)
		}
		for _, e := range r.Series.Events {
			out.Events = append(out.Events, series.Event{At: e.At + late, Label: e.Label})
		}
	}
	for _, p := range points {
		out.Points = append(out.Points, *p)
	}
	slices.SortFunc(out.Points, func(a, b series.Point) int { return int(math.Copysign(1, a.From-b.From)) })
	return out
}

// begun returns when a run's series began. Started is the start of the first phase after the fill.
func begun(r *Run) time.Time {
	for _, p := range r.Series.Phases {
		if p.Name != "fill" {
			return r.Started.Add(-time.Duration(p.From * float64(time.Second)))
		}
	}
	return r.Started
}

func add(to *series.Point, p series.Point, partitions bool) {
	for kind, c := range p.Calls {
		if to.Calls == nil {
			to.Calls = map[string]series.Call{}
		}
		sum := to.Calls[kind]
		to.Calls[kind] = series.Call{
			Calls: sum.Calls + c.Calls, Messages: sum.Messages + c.Messages,
			P50MS: max(sum.P50MS, c.P50MS), P99MS: max(sum.P99MS, c.P99MS), P999MS: max(sum.P999MS, c.P999MS), MaxMS: max(sum.MaxMS, c.MaxMS),
		}
	}
	for code, n := range p.Errors {
		if to.Errors == nil {
			to.Errors = map[string]int64{}
		}
		series.Count(to.Errors, code, n)
	}
	to.InFlight += p.InFlight
	to.Backlog += p.Backlog
	if p.Client != nil {
		if to.Client == nil {
			to.Client = &series.Use{}
		}
		to.Client.Cores += p.Client.Cores
		to.Client.Resident += p.Client.Resident
	}
	if to.Server == nil {
		to.Server = p.Server
	}
	if partitions {
		to.Partitions = p.Partitions
	}
}

func takeFamily(out, from *series.Series, late float64) {
	out.Omitted = from.Omitted
	out.PartitionsError = from.PartitionsError
	for _, n := range from.Tree {
		n.Born += late
		if n.Ended != nil {
			ended := *n.Ended + late
			n.Ended = &ended
		}
		out.Tree = append(out.Tree, n)
	}
	for _, s := range from.Splits {
		s.At += late
		out.Splits = append(out.Splits, s)
	}
}

package page

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"sqsgate/cmd/sqsload/internal/reported"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

// runView is one run in tables.
type runView struct {
	*report.Run
	Suffix   string
	Class    string // of the verdict: good, bad, open
	Headline string // the throughput, unless Load.Rate states it
	LoadLine string
	Verdict  string // whether the messages were intact
	Load     report.Verdict
	Slow     bool // the latency bound was missed
	Counts   []count
	Table    []callRow
	Failures []count
	Settings []setting
	Splits   []string
	Stages   []series.Stage
	Notes    []string
	Readers  []string
}

type count struct {
	Name string
	N    int64
	Bad  bool
}

type callRow struct {
	Name string
	report.Call
}

type setting struct{ Name, Value string }

func newRunView(run *report.Run, suffix string) runView {
	view := runView{Run: run, Suffix: suffix, Notes: slices.Clone(run.Notes)}
	view.Load = run.Verdict()
	view.Class, view.Verdict = verdict(run, view.Load.Checks)
	view.Slow = run.Result != nil && slices.Contains(run.Result.Missed, "p99")
	passed := run.Result != nil && run.Result.Passed
	switch {
	case (view.Load.Missed && !passed) || view.Slow:
		view.Class = "bad"
	case view.Load.Flawed && view.Class == "good":
		view.Class = "open"
	}

	l := reported.Counts(run.Ledger, run.Checked)
	view.Counts = []count{
		{"sent", l.Sent, false},
		{"unconfirmed", l.Unsure, false},
		{"received", l.Received, false},
		{"deleted", l.Deleted, false},
		{"redelivered after timeout", l.Again, false},
		{"from other senders", l.Foreign, false},
		{"outstanding at abort", l.Missing, false},
		{"lost", l.Lost, true},
		{"duplicate", l.Duplicates, true},
		{"redelivered after delete", l.CameBack, true},
		{"out of order", l.Disorder, true},
		{"concurrent group", l.GroupTwice, true},
		{"corrupt", l.Corrupt, true},
		{"rejected but delivered", l.Unsent, true},
	}
	if l.Rejected > 0 {
		view.Counts = append(view.Counts, count{"rejected sends", l.Rejected, false})
	}
	if run.MaxReceives > 0 {
		view.Counts = append(view.Counts, count{"dead-lettered", l.DeadLettered, false})
	}
	for _, reader := range run.Readers {
		l := reader.Ledger
		view.Readers = append(view.Readers, fmt.Sprintf("Topic consumer %s: read %d, redelivered %d, committed %d, violations %d.", reader.Consumer, l.Received, l.Again, l.Deleted, l.Broken()))
	}
	for _, name := range report.CallNames() {
		if c, found := run.Calls[name]; found {
			view.Table = append(view.Table, callRow{report.ShownName(name), c})
		}
	}
	for _, code := range slices.Sorted(maps.Keys(run.Errors)) {
		view.Failures = append(view.Failures, count{code, run.Errors[code], true})
	}
	if run.Series != nil {
		if len(run.Series.Splits) > 0 {
			view.Stages = run.Series.Stages()
		}
		for _, s := range run.Series.Splits {
			view.Splits = append(view.Splits, fmt.Sprintf("%.0f s: %s", s.At, splitLabel(s)))
		}
		if run.Series.PartitionsError != "" {
			view.Notes = append(view.Notes, "Some partition statistics could not be read: "+run.Series.PartitionsError)
		}
	}
	view.Headline = headline(view)
	view.LoadLine = loadLine(run)
	view.Settings = settings(run)
	return view
}

func verdict(r *report.Run, checks string) (class, text string) {
	switch {
	case r.Broken() > 0:
		return "bad", fmt.Sprintf("Check failed: %d violations of the delivery guarantees", r.Broken())
	case r.Cut != "":
		return "open", "Aborted: loss was not checked"
	case !r.Checked:
		return "open", "This scenario does not receive, so delivery is not checked"
	case r.Instance > 0:
		return "open", fmt.Sprintf("One of %d instances: merge their reports to check for loss", r.Instances)
	}
	return "good", "Nothing " + checks
}

// settings lists all scalar fields of the report, so that new fields appear automatically.
func settings(r *report.Run) (out []setting) {
	plain := *r
	plain.Measurement = report.Measurement{}
	plain.Scenario = report.ShownName(r.Scenario)
	plain.Series = nil
	plain.Notes = nil
	plain.Traces = nil
	plain.Readers = nil
	plain.Result = nil
	plain.Overall = nil
	data, err := json.Marshal(plain)
	if err != nil {
		return []setting{{"error", err.Error()}}
	}
	var fields map[string]any
	if err := json.Unmarshal(data, &fields); err != nil {
		return []setting{{"error", err.Error()}}
	}
	for _, done := range []string{"ledger", "calls", "errors", "seconds", "total_calls", "empty_receives"} {
		delete(fields, done)
	}
	flatten("", fields, &out)
	slices.SortFunc(out, func(a, b setting) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func flatten(prefix string, fields map[string]any, out *[]setting) {
	for name, value := range fields {
		switch value := value.(type) {
		case map[string]any:
			flatten(prefix+name+" ", value, out)
		case float64:
			*out = append(*out, setting{prefix + name, fmt.Sprintf("%.10g", value)})
		default:
			*out = append(*out, setting{prefix + name, fmt.Sprint(value)})
		}
	}
}

// measured are the points of the measured time.
func measured(r *report.Run) (out []series.Point) {
	if r.Series == nil {
		return nil
	}
	for _, phase := range r.Series.Phases {
		if phase.Name != "measured" {
			continue
		}
		for _, p := range r.Series.Points {
			if p.From >= phase.From-r.Series.Step/2 && p.To <= phase.To+r.Series.Step/2 && p.To > p.From {
				out = append(out, p)
			}
		}
	}
	return out
}

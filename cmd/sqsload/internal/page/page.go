package page

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/internal/uplot"
)

//go:embed page.html page.css page.js
var files embed.FS

// view is what the template shows.
type view struct {
	Title      string
	Runs       []runView
	Comparison *comparison
	Summary    *summary // set instead of Runs
	Charts     []*chart
	Empty      []string // titles of charts that have nothing to show

	Style, Script         string
	PlotStyle, PlotScript string
	PlotLicence           string
}

// New renders the HTML report of one run, or a comparison of two.
func New(runs ...*report.Run) ([]byte, error) {
	if len(runs) < 1 || len(runs) > 2 {
		return nil, fmt.Errorf("a page shows one run or two, not %d", len(runs))
	}
	v := view{Title: title(runs)}
	for i, r := range runs {
		v.Runs = append(v.Runs, newRunView(r, suffix(runs, i)))
	}
	if len(runs) == 2 {
		v.Comparison = compare(runs[0], runs[1])
	}
	for _, c := range charts(runs) {
		if c.empty() {
			v.Empty = append(v.Empty, c.Title)
		} else {
			v.Charts = append(v.Charts, c)
		}
	}
	return v.render()
}

func (v view) render() ([]byte, error) {
	v.PlotStyle = uplot.Style
	v.PlotScript = uplot.Script
	v.PlotLicence = uplot.License
	for name, into := range map[string]*string{"page.css": &v.Style, "page.js": &v.Script} {
		data, err := files.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("reading an embedded file: %w", err)
		}
		*into = string(data)
	}
	t, err := template.New("page.html").Funcs(template.FuncMap{
		"figure": figure,

		// Both are for the page's own embedded files.
		"css": func(s string) template.CSS { return template.CSS(s) }, //nolint:gosec // our own file
		"js":  func(s string) template.JS { return template.JS(s) },   //nolint:gosec // our own file
	}).ParseFS(files, "page.html")
	if err != nil {
		return nil, fmt.Errorf("reading the template of the page: %w", err)
	}
	var out bytes.Buffer
	if err := t.Execute(&out, v); err != nil {
		return nil, fmt.Errorf("rendering the HTML report: %w", err)
	}
	return out.Bytes(), nil
}

func suffix(runs []*report.Run, i int) string {
	if len(runs) == 1 {
		return ""
	}
	return [...]string{" (a)", " (b)"}[i]
}

func title(runs []*report.Run) string {
	if len(runs) == 2 {
		return fmt.Sprintf("sqsload: %s and %s compared", report.ShownName(runs[0].Scenario), report.ShownName(runs[1].Scenario))
	}
	return "sqsload: " + report.ShownName(runs[0].Scenario)
}

// charts builds all charts. Two runs share each chart, except for the partition charts.
func charts(runs []*report.Run) (out []*chart) {
	var all []*timeline
	for i, r := range runs {
		all = append(all, newTimeline(r, suffix(runs, i), i > 0))
	}
	add := func(id, title, unit string, lines func(*timeline) []line) *chart {
		c := merged(id, title, unit, all, lines)
		if unit == "ms" && slices.ContainsFunc(runs, isMerged) {
			c.Note = "The percentiles of a merged report are upper bounds: each is that of the slowest process."
		}
		out = append(out, c)
		return c
	}
	rate := add("rate", "Throughput", "messages/s", (*timeline).throughput)
	rate.Wide = true
	if !slices.ContainsFunc(rate.Lines, func(l line) bool { return l.Count }) {
		rate.Note = "The number of partitions is unknown. To record it, run the load with --admin or --topic."
	}

	for _, t := range all {
		for _, c := range []*chart{t.tree(), t.shares()} {
			c.ID += fmt.Sprint(len(out))
			c.Title += t.suffix
			out = append(out, c)
		}
	}
	for i, kind := range append(kinds(), "delivery") {
		if i < 3 || slices.ContainsFunc(all, func(t *timeline) bool { return t.called(kind) }) {
			add(fmt.Sprint("latency-", i), "Latency of "+kind, "ms", func(t *timeline) []line { return t.latencies(kind) }).Log = true
		}
	}
	for i, title := range []string{"Start delay", "Response time"} {
		kind := strings.ToLower(title)
		if slices.ContainsFunc(all, func(t *timeline) bool { return t.called(kind) }) {
			add(fmt.Sprint("schedule-", i), title, "ms", func(t *timeline) []line { return t.latencies(kind) }).Log = true
		}
	}
	for i, call := range []string{"send", "delivery"} {
		if slices.ContainsFunc(all, func(t *timeline) bool { return t.called("others: " + call) }) {
			add(fmt.Sprint("classes-", i), "Hot group and others: "+call, "ms", classes(call)).Log = true
		}
	}
	suffixes := []string{suffix(runs, 0), " (b)"}
	out = append(out, distribution(runs, suffixes))
	add("errors", "Errors", "1/s", (*timeline).errors)
	add("waiting", "Messages in the queue, as counted by sqsload", "messages", (*timeline).waiting)
	add("cpu", "CPU usage", "cores", func(t *timeline) []line { return t.uses(func(u *series.Use) float64 { return u.Cores }) })
	add("memory", "Memory", "MiB", func(t *timeline) []line {
		return t.uses(func(u *series.Use) float64 { return float64(u.Resident) / (1 << 20) })
	})
	return out
}

// isMerged reports whether a run combines several processes. Earlier releases did not mark the series of such a run.
func isMerged(r *report.Run) bool {
	marked := r.Series != nil && r.Series.Merged
	allInstances := r.Instances > 0 && r.Instance == 0
	return marked || allInstances || r.Target() > r.Rate
}

// merged puts the lines of all timelines into one chart, over the times of both.
func merged(id, title, unit string, all []*timeline, lines func(*timeline) []line) *chart {
	c := all[0].chart(id, title, unit, lines(all[0])...)
	for _, t := range all[1:] {
		other := t.chart(id, title, unit, lines(t)...)
		x := append(slices.Clone(c.X), other.X...)
		slices.Sort(x)
		x = slices.Compact(x)
		c.Lines = append(spread(c.Lines, c.X, x), spread(other.Lines, other.X, x)...)
		c.X = x
		for _, m := range other.Marks {
			if m.Split || m.Until > 0 {
				m.Label += t.suffix
				c.Marks = append(slices.Clone(c.Marks), m)
			}
		}
	}
	return c
}

// spread maps lines from the axis from onto the axis to, which must contain all of from.
func spread(lines []line, from, to []num) []line {
	out := slices.Clone(lines)
	for i, l := range lines {
		values := make([]num, len(to))
		for j, x := range to {
			values[j] = gap()
			at, found := slices.BinarySearch(from, x)
			switch {
			case found:
				values[j] = l.Values[at]
			case at > 0 && at < len(from) && !math.IsNaN(float64(l.Values[at-1]+l.Values[at])):
				out[i].Bridged = append(out[i].Bridged, j)
			}
		}
		out[i].Values = values
	}
	return out
}

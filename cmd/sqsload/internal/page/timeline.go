package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/internal/course"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

// timeline is the time series of a run, prepared for charts.
type timeline struct {
	suffix string // of labels, where there are two runs
	dashed bool
	shared bool    // with other processes
	target float64 // messages per second; 0 without one
	fixed  int     // the number of partitions if it cannot change, and otherwise 0
	points []series.Point
	x      []num
	marks  []mark
	s      *series.Series
}

func newTimeline(r *report.Run, suffix string, dashed bool) *timeline {
	t := &timeline{suffix: suffix, dashed: dashed, shared: r.Instances > 0, target: targetMessages(r), s: r.Series}
	if r.Partitions == r.Most {
		t.fixed = r.Partitions
	}
	if t.s == nil {
		t.s = &series.Series{}
	}
	last := 0.0
	for i, p := range t.s.Points {
		// The rate of a short final interval is mostly noise.
		rest := i == len(t.s.Points)-1 && i > 0 && p.To-p.From < t.s.Step/2
		if p.To > p.From && p.To > last && !rest {
			last = p.To
			t.points = append(t.points, p)
			t.x = append(t.x, num(p.To))
		}
	}
	for i, p := range t.s.Phases {
		if i > 0 {
			t.marks = append(t.marks, mark{At: num(p.From), Label: p.Name})
		}
	}
	for _, e := range t.s.Events {
		t.marks = append(t.marks, mark{At: num(e.At), Label: e.Label})
	}
	for _, p := range course.Pauses(t.s) {
		t.marks = append(t.marks, mark{At: num(p.From), Until: num(p.To), Label: "pause"})
	}
	for _, s := range t.s.Splits {
		t.marks = append(t.marks, mark{At: num(s.At), Label: splitLabel(s), Split: true})
	}
	return t
}

func splitLabel(s series.Split) string {
	return fmt.Sprintf("%d → %s", s.Parent, strings.Trim(strings.Join(strings.Fields(fmt.Sprint(s.Children)), ", "), "[]"))
}

func (t *timeline) chart(id, title, unit string, lines ...line) *chart {
	return &chart{ID: id, Title: title, Unit: unit, X: t.x, Lines: lines, Marks: t.marks}
}

// line builds a line by applying value to each point.
func (t *timeline) line(label string, color int, value func(series.Point) num) line {
	l := line{Label: label + t.suffix, Color: color, Dashed: t.dashed}
	for _, p := range t.points {
		l.Values = append(l.Values, value(p))
	}
	return l
}

// kinds returns the calls that a client makes, in display order.
func kinds() []string {
	return []string{"send", "receive", "delete", "renew", "topic write", "topic read"}
}

func (t *timeline) called(kind string) bool {
	return slices.ContainsFunc(t.points, func(p series.Point) bool { return p.Calls[kind].Calls > 0 })
}

func (t *timeline) rates() (lines []line) {
	for i, kind := range kinds() {
		if t.called(kind) {
			lines = append(lines, t.line(kind, i, func(p series.Point) num {
				return num(float64(p.Calls[kind].Messages) / (p.To - p.From))
			}))
		}
	}
	return lines
}

// throughput returns the rates, with the target and the number of partitions if those are known.
func (t *timeline) throughput() []line {
	lines := t.rates()
	if t.target > 0 {
		target := t.line("target", 0, func(series.Point) num { return num(t.target) })
		target.Target = true
		lines = append(lines, target)
	}

	if t.fixed > 0 || len(t.s.Tree) > 0 {
		count := t.line("partitions", 0, t.partitions)
		count.Count = true
		lines = append(lines, count)
	}
	return lines
}

func (t *timeline) partitions(p series.Point) num {
	if n := cmp.Or(t.fixed, p.ActivePartitions()); n > 0 {
		return num(n)
	}
	return gap()
}

// latencies returns one line per percentile, with gaps where nothing was timed.
func (t *timeline) latencies(kind string) (lines []line) {
	for i, q := range []struct {
		label string
		of    func(series.Call) float64
	}{
		{"p50", func(c series.Call) float64 { return c.P50MS }},
		{"p99", func(c series.Call) float64 { return c.P99MS }},
		{"p99.9", func(c series.Call) float64 { return c.P999MS }},
		{"max", func(c series.Call) float64 { return c.MaxMS }},
	} {
		lines = append(lines, t.line(q.label, i, func(p series.Point) num {
			return latency(q.of(p.Calls[kind]))
		}))
	}
	return lines
}

// classes compares the hot group with the others.
func classes(call string) func(*timeline) []line {
	return func(t *timeline) (lines []line) {
		for i, class := range []string{"hot group", "others"} {
			kind := class + ": " + call
			if !t.called(kind) {
				continue
			}
			lines = append(lines,
				t.line(class+" p50", 2*i, func(p series.Point) num { return latency(p.Calls[kind].P50MS) }),
				t.line(class+" p99", 2*i+1, func(p series.Point) num { return latency(p.Calls[kind].P99MS) }))
		}
		return lines
	}
}

// latency returns ms, or a gap if nothing was timed.
func latency(ms float64) num {
	if ms > 0 {
		return num(ms)
	}
	return gap()
}

func (t *timeline) waiting() []line {
	if t.shared {
		return nil // what others have received is not known
	}
	return []line{
		t.line("sent, not received", 0, func(p series.Point) num { return num(p.Backlog) }),
		t.line("received, not deleted", 1, func(p series.Point) num { return num(p.InFlight) }),
	}
}

// errors returns one line per error code.
func (t *timeline) errors() (lines []line) {
	codes := map[string]struct{}{}
	for _, p := range t.points {
		for code := range p.Errors {
			codes[code] = struct{}{}
		}
	}
	for i, code := range slices.Sorted(maps.Keys(codes)) {
		if i == maxLines {
			break
		}
		lines = append(lines, t.line(code, i, func(p series.Point) num { return num(float64(p.Errors[code]) / (p.To - p.From)) }))
	}
	return lines
}

// uses returns the CPU or memory lines of the client and the server.
func (t *timeline) uses(of func(*series.Use) float64) []line {
	show := func(u *series.Use) num {
		if u == nil {
			return gap()
		}
		return num(of(u))
	}
	return []line{
		t.line("sqsload", 0, func(p series.Point) num { return show(p.Client) }),
		t.line("server", 1, func(p series.Point) num { return show(p.Server) }),
	}
}

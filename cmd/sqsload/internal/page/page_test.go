package page

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
	"sqsgate/internal/uplot"
)

func render(t *testing.T, runs ...*report.Run) string {
	t.Helper()
	data, err := New(runs...)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestVerdictOnTop(t *testing.T) {
	lost, cut, unchecked := sample(1), sample(1), sample(1)
	lost.Ledger.Lost = 2
	cut.Cut = "interrupted"
	unchecked.Checked = false
	for want, r := range map[string]*report.Run{
		"Nothing lost, duplicated":                     sample(1),
		"Check failed: 2 violations":                   lost,
		"This run was aborted: interrupted.":           cut,
		"does not receive, so delivery is not checked": unchecked,
	} {
		html := render(t, r)
		at, body := strings.Index(html, want), strings.Index(html, "<main>")
		if at < 0 || at > body {
			t.Errorf("%q is not on top", want)
		}
		if r != lost && r.Cut != "" && strings.Contains(html, "Nothing lost") {
			t.Error("an aborted run looks complete")
		}
	}
}

// A report is untrusted input, so none of it may become markup or script.
func TestEscapes(t *testing.T) {
	const evil = `</script><script>alert(1)</script><img src=x onerror=alert(1)>`
	r := sample(1)
	r.Scenario, r.Queue, r.Endpoint, r.Cut, r.Machine.Go = evil, evil, evil, evil, evil
	r.Notes = []string{evil}
	r.Errors[evil] = 1
	r.Series.Points[3].Errors = map[string]int64{evil: 1}
	r.Series.Phases[1].Name = evil
	r.Series.Tree[1].From = evil
	r.Series.PartitionsError = evil
	for _, html := range []string{render(t, r), render(t, r, r)} {
		if strings.Contains(html, "<script>alert") || strings.Contains(html, "<img") {
			t.Error("markup of a report is in the page")
		}
	}
}

func TestNothingIsLoaded(t *testing.T) {
	html := render(t, sample(1))
	for _, bad := range []string{"<link rel=\"stylesheet", " src=", "@import", "url(http"} {
		if strings.Contains(html, bad) {
			t.Errorf("the page has %q", bad)
		}
	}
	if !strings.Contains(html, "Permission is hereby granted") {
		t.Error("the licence of the chart library is missing")
	}
}

func TestEveryChart(t *testing.T) {
	for _, runs := range [][]*report.Run{{sample(1)}, {sample(1), sample(2)}} {
		ids := map[string]bool{}
		for _, c := range charts(runs) {
			if c.empty() {
				t.Errorf("chart %s is empty", c.ID)
			}
			if ids[c.ID] {
				t.Errorf("two charts %s", c.ID)
			}
			ids[c.ID] = true
			for _, l := range c.Lines {
				if len(l.Values) != len(c.X) || (l.Parts != nil && len(l.Parts) != len(c.X)) {
					t.Errorf("chart %s: line %s has %d values over %d", c.ID, l.Label, len(l.Values), len(c.X))
				}
			}
			if !c.Shares && !strings.Contains(marksOf(c), "0 → 1, 2") {
				t.Errorf("chart %s does not mark the split: %s", c.ID, marksOf(c))
			}
		}
	}
}

func marksOf(c *chart) string {
	var out []string
	for _, m := range c.Marks {
		out = append(out, m.Label)
	}
	return strings.Join(out, "; ")
}

// Unexpected numbers in a report must not break the page.
func TestStrangeRuns(t *testing.T) {
	empty := &report.Run{}
	bare := &report.Run{Series: &series.Series{Points: []series.Point{{}, {From: 5, To: 1}}, Tree: []series.Node{{ID: -1, From: "zz", Parents: []int64{9}, Born: 1}}}}
	many := sample(1)
	for i := range 1000 {
		many.Series.Tree = append(many.Series.Tree, series.Node{ID: int64(i + 5), Born: float64(i)})
	}
	for _, r := range []*report.Run{empty, bare, many} {
		html := render(t, r, sample(1))
		_, data, _ := strings.Cut(html, `id="data">`)
		data, _, _ = strings.Cut(data, "</script>")
		if !json.Valid([]byte(data)) || strings.Contains(html, "NaN") && !strings.Contains(uplot.Script, "NaN") {
			t.Error("the data of the page is no JSON")
		}
	}
	if c := newTimeline(many, "", false).tree(); len(c.Lines) != maxLines || !strings.Contains(c.Note, "749 more") {
		t.Errorf("%d lines; %q", len(c.Lines), c.Note)
	}
}

func TestNum(t *testing.T) {
	data, err := json.Marshal([]num{1.23456789, gap(), num(math.Inf(1)), 0})
	if err != nil || !bytes.Equal(data, []byte("[1.23457,null,null,0]")) {
		t.Errorf("%s, %v", data, err)
	}
}

func TestCompare(t *testing.T) {
	c := compare(sample(1), sample(2))
	found := 0
	for _, d := range c.Rows {
		if d.Name == "send" {
			found++
			if math.Abs(d.Change-100) > 1 || !d.Clear() || d.Noise <= 0 || d.Noise > 20 {
				t.Errorf("%+v", d)
			}
		}
		if d.Name == "server CPU usage" && (d.Change != 0 || d.Clear()) {
			t.Errorf("%+v", d)
		}
	}
	if found != 1 || !c.Same {
		t.Errorf("%+v", c)
	}
	for _, d := range compare(sample(1), &report.Run{}).Rows {
		if d.Known || d.Clear() || math.IsNaN(d.Change) || math.IsInf(d.Change, 0) {
			t.Errorf("against nothing: %+v", d)
		}
	}
}

// Each band has the height of its partition's key range.
func TestTree(t *testing.T) {
	c := newTimeline(sample(1), "", false).tree()
	for second, want := range map[num]string{9: "0:100 ", 10: "1:50 2:50 ", 20: "3:25 4:25 2:50 "} {
		at := slices.Index(c.X, second)
		got := ""
		for _, l := range c.Lines {
			if l.Parts[at] > 0 {
				got += fmt.Sprintf("%s:%g ", l.Label, l.Parts[at])
			}
		}
		if got != want {
			t.Errorf("second %g: %q, want %q", second, got, want)
		}
	}
}

// The sample is a report of an earlier release, without the counts of operations.
func TestMissedRateIsNotGreen(t *testing.T) {
	r := sample(1)
	r.Rate = 130
	r.Calls["life"] = report.Call{Calls: 660, CallsPerSecond: 66}

	html := render(t, r)
	head, _, _ := strings.Cut(html, "<main>")
	if !strings.Contains(head, `"verdict bad"`) || !strings.Contains(head, "MISSED: 660 of 1300 messages/s") {
		t.Error("the missed rate is not on top")
	}
	if strings.Contains(html, ">life") {
		t.Error("the page says life instead of cycle")
	}
}

func TestScale(t *testing.T) {
	four, one := sample(1), sample(1)
	four.Partitions, one.Partitions = 4, 1
	four.Calls["life"] = report.Call{MessagesPerSecond: 200, P99MS: 7}
	s := &Scale{Runs: []*report.Run{four, one}, Target: 200, Conclusion: "<four>", Commands: "--attributes A=4"}

	html, err := s.Render()
	for _, want := range []string{"<h2>&lt;four&gt;", "--attributes A=4", `"x":[1,4]`, "[50,200]", "[200,200]", "[null,7]"} {
		if !bytes.Contains(html, []byte(want)) {
			t.Errorf("the page lacks %s: %v", want, err)
		}
	}
}

// steady is a run of 30 intervals of a second, which start at the given time.
func steady(start float64) *report.Run {
	s := &series.Series{Step: 1}
	for i := range 30 {
		from := start + float64(i)
		s.Points = append(s.Points, series.Point{From: from, To: from + 1, Calls: map[string]series.Call{"send": {Calls: 100, P50MS: 1}}})
	}
	return &report.Run{Series: s}
}

// paused has no response from second 5.5 to 8.5.
func paused() *report.Run {
	r := steady(0.5)
	for i := 5; i < 8; i++ {
		r.Series.Points[i].Calls = nil
		r.Series.Points[i].Errors = map[string]int64{"send: timeout": 1}
	}
	return r
}

func TestPauseIsAGap(t *testing.T) {
	all := charts([]*report.Run{steady(0), paused()})
	c := all[slices.IndexFunc(all, func(c *chart) bool { return c.Title == "Latency of send" })]
	if !slices.Contains(c.Marks, mark{At: 5.5, Until: 8.5, Label: "pause (b)"}) {
		t.Errorf("the pause is not marked: %v", c.Marks)
	}

	for label, want := range map[string][]num{"p50 (a)": nil, "p50 (b)": {6, 6.5, 7, 7.5, 8, 8.5, 9}} {
		l := c.Lines[slices.IndexFunc(c.Lines, func(l line) bool { return l.Label == label })]
		var gaps []num
		for i, x := range c.X {
			if x > 1 && x <= 30 && math.IsNaN(float64(l.Values[i])) && !slices.Contains(l.Bridged, i) {
				gaps = append(gaps, x)
			}
		}
		if !slices.Equal(gaps, want) {
			t.Errorf("%s has gaps at %v, want %v", label, gaps, want)
		}
	}
}

func TestRamp(t *testing.T) {
	step := func(partitions int, rate, achieved float64) *report.Run {
		r := &report.Run{Partitions: partitions, Rate: rate}
		r.Calls = map[string]report.Call{"life": {MessagesPerSecond: achieved, P99MS: 7}}
		r.Result = &report.Result{P99BoundMS: 50}
		return r
	}
	p := &Ramp{Runs: []*report.Run{step(1, 10, 6), step(2, 10, 10), step(2, 20, 19)}, Conclusions: []string{"<none>"}}
	p.Runs[2].Overall = &report.Result{}

	html, err := p.Render()
	for _, want := range []string{"verdict bad\">\n  <h2>&lt;none&gt;", `"x":[10,20]`, "[6,null]", "[10,19]", "[50,50]", "2 partitions at 20 operations/s"} {
		if !bytes.Contains(html, []byte(want)) {
			t.Errorf("the page lacks %s: %v", want, err)
		}
	}
}

// Earlier releases stored every message of a run that only sends as lost.
func TestReleasedSendReportShowsNoLoss(t *testing.T) {
	r := sample(1)
	r.Checked = false
	r.Ledger.Lost = 50
	if html := render(t, r); strings.Contains(html, "Check failed") || strings.Contains(html, "</b> lost") {
		t.Error("the page shows a loss")
	}
}

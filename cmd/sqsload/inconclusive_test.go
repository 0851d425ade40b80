package main

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
)

func missP99(r *report.Run)     { r.Calls["life"] = report.Call{P99MS: 2000} }
func deliverLate(r *report.Run) { r.Calls["delivery"] = report.Call{P99MS: 2000} }
func slowDeletes(r *report.Run) { r.Calls["delete"] = report.Call{P50MS: 250} }
func fillCores(r *report.Run)   { r.Machine.Busy = 0.97 }
func interrupt(r *report.Run)   { r.Cut = "interrupted" }

// changed is a run of working, after the changes.
func changed(partitions int, changes ...func(*report.Run)) *report.Run {
	r := working(partitions, 10*time.Millisecond)
	for _, change := range changes {
		change(r)
	}
	bounds{p99: time.Second}.judge(r)
	return r
}

func TestDisturbedSizingConcludesNothing(t *testing.T) {
	stall := func(r *report.Run) { r.Machine.Stalled = 0.4 }
	saturate := func(r *report.Run) { r.Operations.CPUShare = 0.85 }
	quickAtBest := func(r *report.Run) { r.Operations.FastestDeleteMS = 1 }

	for want, runs := range map[string][]*report.Run{
		"it was aborted: interrupted":                  {changed(8, interrupt, slowDeletes)},
		"because it was aborted":                       {changed(4, interrupt), changed(8)},
		"8 fell short while the cores of sqsload's":    {changed(8, missP99, fillCores)},
		"4 fell short while the cores of sqsload's":    {changed(4, deliverLate, fillCores), changed(8)},
		"sqsload waited for a core during 40%":         {changed(8, missP99, stall)},
		"sqsload used 85% of its cores":                {changed(8, missP99, saturate)},
		"the busiest group while the cores":            {changed(8, slowDeletes, fillCores)},
		"took 250 ms for the median delete, but only ": {changed(8, slowDeletes, quickAtBest)},
	} {
		s, text := advise(t, runs...)
		if !strings.HasPrefix(s.Conclusion, "The test concludes nothing") || !strings.Contains(s.Conclusion, want) {
			t.Errorf("want %q:\n%s", want, text)
		}
		for _, claim := range []string{"cannot help", "falls behind", "sustains", "worker", "create-queue"} {
			if strings.Contains(text, claim) {
				t.Errorf("%s: the output has %q:\n%s", want, claim, text)
			}
		}
		if got := s.Table[1][3]; got != starvedResult && got != "ABORTED: interrupted" {
			t.Errorf("%s: the result is %q", want, got)
		}

		restored, err := restoreScale(runs)
		if err != nil || restored.Conclusion != s.Conclusion || restored.P99MS != 1000 {
			t.Fatalf("%s: restored as %+v, %v", want, restored, err)
		}
		html, err := restored.Render()
		if err != nil || !strings.Contains(string(html), "class=\"verdict open\">\n  <h2>The test concludes nothing") {
			t.Errorf("%s: the page has another headline: %v", want, err)
		}
	}
}

func TestLackOfCPUExcusesOnlyWhatItCanCause(t *testing.T) {
	earlierLoad := func(r *report.Run) { r.Machine = report.Machine{Cores: 2, LoadAfter: 9, Busy: 0.5, Stalled: 0.02} }
	lose := func(r *report.Run) { r.Ledger.Lost = 1 }
	workLong := func(r *report.Run) { r.MessageWork = 0.03 }

	for name, tc := range map[string]struct {
		runs []*report.Run
		want string
	}{
		"idle machine":    {[]*report.Run{changed(8, missP99, earlierLoad)}, "No tested partition count sustains"},
		"distant server":  {[]*report.Run{changed(8, slowDeletes)}, "more partitions cannot help"},
		"met its bounds":  {[]*report.Run{changed(4, fillCores)}, "is 4."},
		"a higher count":  {[]*report.Run{changed(4), changed(8, missP99, fillCores)}, "is 4."},
		"over the limit":  {[]*report.Run{changed(2, missP99, fillCores), changed(4)}, "is 4."},
		"a lost message":  {[]*report.Run{changed(8, missP99, fillCores, lose)}, "No tested partition count sustains"},
		"the work itself": {[]*report.Run{changed(8, missP99, fillCores, workLong)}, "more partitions cannot help"},
	} {
		if s, text := advise(t, tc.runs...); !strings.Contains(s.Conclusion, tc.want) {
			t.Errorf("%s: want %q:\n%s", name, tc.want, text)
		}
	}
}

// The first run ends after a second, and the probe of the message rate takes at least eight.
func TestInterruptBetweenRunsConcludesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		c := &scaleCommand{Target: 50, P99: time.Second, Partitions: []int{1, 2}}
		c.Quiet = true
		endpoint := limitedEndpoint("RequestThrottled")
		o := load.Options{Endpoint: endpoint, Scenario: load.SendBatch, FIFO: true, Rate: 5, Duration: time.Second}

		runs, err := c.measureCounts(ctx, &cli.Streams{Live: io.Discard}, o)
		if err == nil || len(runs) != 1 || runs[0].Cut != "" {
			t.Fatalf("%d runs, %v", len(runs), err)
		}
		if s := c.summarize(runs); !strings.HasSuffix(s.Conclusion, "aborted: interrupted.") || runs[0].Overall.Passed {
			t.Errorf("%q, %+v", s.Conclusion, runs[0].Overall)
		}
	})
}

func TestOtherCommandsNameALackOfCPU(t *testing.T) {
	const cause = "the cores of sqsload's machine were 97% busy"
	r := changed(4, missP99, fillCores)

	for command, text := range map[string]string{
		"run":                    r.Verdict().String(),
		"ramp":                   (&rampCommand{P99: time.Second}).conclusion(ramp{steps: []*report.Run{r}}),
		"scale without a target": new(scaleCommand).comparisonWarning([]*report.Run{r}),
	} {
		if !strings.Contains(text, cause) {
			t.Errorf("%s: %q", command, text)
		}
	}
	if text := changed(4, fillCores).Verdict().String(); strings.Contains(text, cause) {
		t.Errorf("a run that met its bounds: %q", text)
	}
	if text := new(scaleCommand).comparisonWarning([]*report.Run{changed(4)}); text != "" {
		t.Errorf("a comparison on an idle machine: %q", text)
	}
}

func TestStarvedProbeNeedsThrottledSends(t *testing.T) {
	throttle := func(r *report.Run) { r.Errors = map[string]int64{"send: RequestThrottled": 1} }
	starved := changed(1, fillCores)
	throttled := changed(1, fillCores, throttle)
	idle := changed(1)
	if !limitedByCPU(starved) || limitedByCPU(throttled) || limitedByCPU(idle) {
		t.Error("want only the starved probe without throttled sends to be limited by the CPU")
	}
}

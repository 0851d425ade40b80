package main

import (
	"slices"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

func TestScalingAtARate(t *testing.T) {
	t.Parallel()
	throttled := map[string]int64{"send: RequestThrottled": 3}
	run := &report.Run{Series: &series.Series{Points: []series.Point{
		{To: 1, Errors: throttled},
		{From: 1, To: 2, Errors: throttled},
		{From: 2, To: 3, Errors: map[string]int64{"receive: ServiceUnavailable": 1}},
	}}}

	var out strings.Builder
	command := scalingCommand{Partitions: 10, Rate: 500}
	if err := command.write(&out, run); err != nil {
		t.Errorf("a queue below its maximum fails a run with a rate: %v", err)
	}
	if want := "The last RequestThrottled was in second 2 of 3."; !strings.Contains(out.String(), want) {
		t.Errorf("the output lacks %q:\n%s", want, &out)
	}

	command.Rate = 0
	if err := command.write(&out, run); err == nil {
		t.Error("a queue below its maximum passes a run without a rate")
	}
}

// throttledFor is a run of 30 seconds at 300 operations per second, which is throttled at first, and then has the given partitions.
func throttledFor(seconds, partitions int) *report.Run {
	r := sized(1, 2000, 10)
	r.Seconds = 30
	r.Errors = map[string]int64{"send: RequestThrottled": 1000}
	r.Series = &series.Series{Step: 1, Phases: []series.Phase{{Name: "measured", To: 30}}}
	for i := range 30 {
		p := series.Point{From: float64(i), To: float64(i + 1), Calls: map[string]series.Call{"response time": {Calls: 300}}}
		p.Partitions = slices.Repeat([]series.Share{{Active: true}}, partitions)
		if i < seconds {
			p.Errors = r.Errors
			p.Partitions = p.Partitions[:1]
		}
		r.Series.Points = append(r.Series.Points, p)
	}
	return r
}

func TestOnlyScalingExcusesGrowth(t *testing.T) {
	for name, tc := range map[string]struct {
		run    *report.Run
		passed bool
	}{
		"grew":          {throttledFor(15, 4), true},
		"grew too late": {throttledFor(25, 4), false},
		"did not grow":  {throttledFor(15, 1), false},
	} {
		command := scalingCommand{Partitions: 8, Rate: 300}
		command.judge(tc.run)
		if tc.run.Result.Passed != tc.passed {
			t.Errorf("%s: scaling gives %+v", name, tc.run.Result)
		}

		bounds{}.judge(tc.run)
		if tc.run.Result.Passed {
			t.Errorf("%s: run gives %+v", name, tc.run.Result)
		}
	}
}

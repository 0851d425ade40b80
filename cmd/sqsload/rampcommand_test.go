package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/report"
)

func TestRampBounds(t *testing.T) {
	c := &rampCommand{P99: 100 * time.Millisecond, Errors: .01}
	run := func(perSecond, p99 float64, errors int64) *report.Run {
		return &report.Run{
			Rate:       100,
			TotalCalls: 1000, Errors: map[string]int64{"send: X": errors}, Calls: map[string]report.Call{"send": {CallsPerSecond: perSecond, P99MS: p99}},
		}
	}
	for want, r := range map[string]*report.Run{
		"": run(99, 99, 10), "errors": run(99, 99, 11), "rate": run(94, 99, 0), "p99": run(99, 101, 0),
	} {
		if got := c.bounds().firstMissed(r); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestRampConclusion(t *testing.T) {
	c := &rampCommand{From: 100, Factor: 2, Steps: 2, P99: time.Second}
	good := func() *report.Run { return sized(4, 3000, 10) }
	aborted := good()
	aborted.Cut = "interrupted"

	for _, tc := range []struct {
		attempts []*report.Run
		want     string
		passed   bool
	}{
		{[]*report.Run{good(), good()}, "sustained 2000 messages/s (200 operations/s). The ramp ran out of steps", true},
		{[]*report.Run{good(), sized(4, 3000, 2000)}, "sustained 1000 messages/s (100 operations/s). The step at 2000 messages/s (200 operations/s) missed its bounds: p99.", true},
		{[]*report.Run{good(), stalled(4), stalled(4)}, "sustained 1000 messages/s (100 operations/s). The result is uncertain", true},
		{[]*report.Run{sized(4, 1000, 10)}, "sustained no tested rate. The step at 1000 messages/s (100 operations/s) missed its bounds: rate.", false},
		{[]*report.Run{good(), aborted}, "sustained 1000 messages/s (100 operations/s). The ramp was aborted.", false},
	} {
		loads := 0
		one, err := c.climb(&cli.Streams{Live: io.Discard}, func(rate float64) (*report.Run, error) {
			r := tc.attempts[loads]
			r.Rate = rate
			loads++
			return r, nil
		})
		if (err != nil) != one.aborted {
			t.Errorf("%s: %v", tc.want, err)
		}

		p := c.summarize([]ramp{one})
		if v := p.Runs[len(p.Runs)-1].Overall; v.Passed != tc.passed || !strings.Contains(v.Reasons[0], tc.want) {
			t.Errorf("got %+v, want %q", v, tc.want)
		}
	}
}

package main

import (
	"testing"
	"time"

	"sqsgate/cmd/sqsload/report"
)

func TestRampBounds(t *testing.T) {
	c := &rampCommand{P99: 100 * time.Millisecond, Errors: .01}
	run := func(perSecond, p99 float64, errors int64) *report.Run {
		return &report.Run{Rate: 100, Measurement: report.Measurement{
			TotalCalls: 1000, Errors: map[string]int64{"send: X": errors}, Calls: map[string]report.Call{"send": {CallsPerSecond: perSecond, P99MS: p99}},
		}}
	}
	for want, r := range map[string]*report.Run{
		"": run(99, 99, 10), "errors": run(99, 99, 11), "rate": run(94, 99, 0), "p99": run(99, 101, 0),
	} {
		if got := missedBound(r, c.P99, c.Errors); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

// stalled is a sized run that missed its latency bound in a pause.
func stalled(partitions int) *report.Run {
	r := sized(partitions, 3000, 4000)
	r.Series = &series.Series{Step: 1, Phases: []series.Phase{{Name: "measured", To: 10}}, Points: []series.Point{
		{To: 1},
		{From: 1, To: 2, Calls: map[string]series.Call{"send": {Calls: 600, MaxMS: 4000}}},
	}}
	return r
}

func TestPausedLoadIsRepeatedOnce(t *testing.T) {
	lossy := stalled(4)
	lossy.Ledger.Lost = 1
	b := bounds{p99: time.Second}

	for want, attempts := range map[string][]*report.Run{
		"":               {stalled(4), sized(4, 3000, 10)},
		"missed: p99":    {stalled(4), sized(4, 3000, 2000)},
		"uncertain: p99": {stalled(4), stalled(4)},
		"missed: rate":   {sized(4, 1000, 10)},
		"FAILED":         {lossy},
	} {
		loads := 0
		r, err := b.measure(&cli.Streams{Live: io.Discard}, func() (*report.Run, error) {
			loads++
			return attempts[loads-1], nil
		})
		if got := b.shortfall(r); err != nil || got != want || loads != len(attempts) || r.Result.Passed != (want == "") {
			t.Errorf("%q after %d loads, %v; want %q after %d", got, loads, err, want, len(attempts))
		}
	}
}

func TestUncertainSizing(t *testing.T) {
	c := &scaleCommand{Target: 3000, P99: time.Second}
	for paused, want := range map[int]bool{4: true, 16: false} {
		s := c.summarize([]*report.Run{stalled(paused), sized(8, 3000, 10)})
		if got := strings.Contains(s.Warning, "the result is uncertain"); got != want || !s.Runs[1].Overall.Passed {
			t.Errorf("a pause on %d partitions: warning %q, verdict %+v", paused, s.Warning, s.Runs[1].Overall)
		}
	}
}

func TestTableNamesThrottling(t *testing.T) {
	b := bounds{errorShare: 0.001}
	for _, tt := range []struct {
		throttled, failed int64
		want              string
	}{{50, 0, "missed: throttling"}, {50, 1, "missed: throttling"}, {50, 2, "missed: errors"}, {0, 2, "missed: errors"}, {1, 0, ""}} {
		r := sized(4, 3000, 10)
		r.TotalCalls = 1000
		r.Errors = map[string]int64{"send: RequestThrottled": tt.throttled, "send: InternalFailure": tt.failed}
		if got := b.shortfall(r); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
		if got := b.firstMissed(r); tt.want != "" && got != "errors" {
			t.Errorf("%+v: the report names the bound %q", tt, got)
		}
	}
}

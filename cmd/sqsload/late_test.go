package main

import (
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/report"
)

// delivering is a run that meets a bound of one second, with the given p99 from send to receive.
func delivering(partitions int, p99 float64) *report.Run {
	r := sized(partitions, 3000, 10)
	r.Calls["delivery"] = report.Call{P99MS: p99}
	bounds{p99: time.Second}.judge(r)
	return r
}

func TestScaleDoesNotRecommendLateDeliveries(t *testing.T) {
	const cause = " A partition count of 4 had late deliveries, with a p99 of 9000.0 ms from send to receive."
	c := &scaleCommand{Target: 3000, P99: time.Second}

	both := c.summarize([]*report.Run{delivering(4, 9000), delivering(8, 1000)})
	if !strings.HasSuffix(both.Conclusion, "is 8."+cause) || both.Table[1][3] != "late deliveries" || both.Table[2][3] != "ok" {
		t.Errorf("%s\n%q", both.Conclusion, both.Table)
	}

	r := delivering(4, 9000)
	only := c.summarize([]*report.Run{r})
	if !strings.HasSuffix(only.Conclusion, "at most 1s."+cause) || only.Commands != "" {
		t.Errorf("%s\n%s", only.Conclusion, only.Commands)
	}
	if !r.Result.Passed || !r.Overall.Passed {
		t.Errorf("late deliveries failed the run: %+v, %+v", r.Result, r.Overall)
	}
}

func TestRampWarnsOfLateDeliveries(t *testing.T) {
	c := &rampCommand{P99: time.Second}
	for p99, want := range map[float64]bool{1000: false, 9000: true} {
		r := delivering(4, p99)
		p := c.summarize([]ramp{{steps: []*report.Run{r}, highest: r.Rate}})
		if strings.Contains(p.Warning, "late deliveries") != want || !r.Overall.Passed {
			t.Errorf("p99 of %g ms: %+v", p99, r.Overall)
		}
	}
}

package main

import (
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

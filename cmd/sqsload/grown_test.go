package main

import (
	"slices"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/series"
)

// grownRun is a run of 3,000 messages per second, which is throttled for five seconds on one partition. It then has
// each partition count for three seconds, and keeps the last until second 30.
func grownRun(counts ...int) *report.Run {
	r := throttledFor(5, 1)
	r.FIFO = false
	r.Rate = 300
	r.BodyBytes = 800
	for i := range r.Series.Points[5:] {
		count := counts[min(i/3, len(counts)-1)]
		r.Series.Points[5+i].Partitions = slices.Repeat([]series.Share{{Active: true}}, count)
	}
	return r
}

func TestVerdictNamesACountThatCarriesTheLoad(t *testing.T) {
	const create = "aws sqs create-queue --queue-name "
	for name, tc := range map[string]struct {
		counts  []int
		change  func(*report.Run)
		settled int
		want    string // in the advice; "" if there is none
	}{
		"between splits":  {counts: []int{12, 14, 18}, settled: 18, want: create + "NAME --attributes YdbMinActivePartitions=18,YdbMaxActivePartitions=36"},
		"late split":      {counts: []int{2, 4, 4, 4, 4, 4, 4, 4, 5}, settled: 4, want: "YdbMinActivePartitions=4,"},
		"still splitting": {counts: []int{2, 3, 4, 5, 6, 7, 8, 9}, want: "still splitting"},
		"no growth":       {counts: []int{1}, settled: 1},
		"one of several":  {counts: []int{4}, settled: 4, change: func(r *report.Run) { r.Instance = 1 }},
		"aborted":         {counts: []int{4}, settled: 4, change: interrupt},
		"shards":          {counts: []int{6}, settled: 6, change: func(r *report.Run) { r.Shards = 4 }, want: "YdbMinActivePartitions=8,"},
		"write speed is not enforced": {
			counts: []int{2}, settled: 2, change: func(r *report.Run) { r.WriteSpeed = 500_000 },
			want: "YdbMinActivePartitions=7,YdbMaxActivePartitions=14,YdbPartitionWriteSpeedBytes=500000",
		},
		"would split again": {
			counts: []int{4}, settled: 4, change: func(r *report.Run) { r.BodyBytes = 1120 },
			want: "YdbMinActivePartitions=5,",
		},
		"FIFO": {
			counts: []int{4}, settled: 4, change: func(r *report.Run) { r.FIFO = true },
			want: create + "NAME.fifo --attributes FifoQueue=true,YdbMinActivePartitions=4,",
		},
		"hot group": {
			counts: []int{2}, settled: 2, want: "One group exceeds a partition",
			change: func(r *report.Run) {
				r.WriteSpeed = 500_000
				r.Groups = 2
			},
		},
	} {
		r := grownRun(tc.counts...)
		if tc.change != nil {
			tc.change(r)
		}
		bounds{}.judge(r)

		var text strings.Builder
		if err := r.Text(&text); err != nil {
			t.Fatal(err)
		}
		if got := r.Result.Held.Partitions; got != tc.settled {
			t.Errorf("%s: the rate held with %d partitions, want %d", name, got, tc.settled)
		}
		if !strings.Contains(text.String(), tc.want) || (tc.want == "") != (r.Result.Advice == nil) {
			t.Errorf("%s: want the advice %q:\n%s", name, tc.want, &text)
		}
	}
}

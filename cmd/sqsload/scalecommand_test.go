package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/internal/payload"
	"sqsgate/cmd/sqsload/report"
)

// compressed is a run of 3,000 events of 2 KiB per second, which a Topic API writer stores as 520 bytes.
func compressed(partitions int, topicShare float64) *report.Run {
	r := sized(partitions, 3000, 10)
	r.FIFO = false
	r.Stored = payload.NewStored(false, 2048, 520, topicShare)
	return r
}

func TestScaleChoosesItsCounts(t *testing.T) {
	for name, tc := range map[string]struct {
		command         scaleCommand
		topicShare      float64
		tested, skipped []int
	}{
		"Topic API":    {command: scaleCommand{Target: 3000}, topicShare: 1, tested: []int{4, 3}, skipped: []int{2, 1}},
		"half":         {command: scaleCommand{Target: 3000}, topicShare: 0.5, tested: []int{6}, skipped: []int{4, 2, 1}},
		"SQS":          {command: scaleCommand{Target: 3000}, tested: []int{9}, skipped: []int{4, 2, 1}},
		"given counts": {command: scaleCommand{Target: 3000, Partitions: []int{1, 2, 4, 8}}, topicShare: 1, tested: []int{4}, skipped: []int{2, 1}},
		"no target":    {tested: []int{4, 2, 1}},
	} {
		first := compressed(8, tc.topicShare)
		tested := tc.command.plan(first, []int{4, 2, 1})
		if !slices.Equal(tested, tc.tested) || !slices.Equal(first.Skipped, tc.skipped) {
			t.Errorf("%s: tested %v and skipped %v, want %v and %v", name, tested, first.Skipped, tc.tested, tc.skipped)
		}
	}
}

func TestScaleSkipsNothingWithoutAWriteSpeed(t *testing.T) {
	first := compressed(8, 0)
	first.WriteSpeed = 0
	if tested := (&scaleCommand{Target: 3000}).plan(first, []int{4, 2}); !slices.Equal(tested, []int{4, 2}) {
		t.Errorf("tested %v", tested)
	}
}

func TestScaleNamesNoCountThatWouldSplit(t *testing.T) {
	runs := []*report.Run{compressed(2, 1), compressed(3, 1)}
	runs[1].Skipped = []int{1}
	s := (&scaleCommand{Target: 3000, P99: time.Second}).summarize(runs)

	var got []string
	for _, row := range s.Table[1:] {
		got = append(got, row[0]+": "+row[3]+", "+row[len(row)-1])
	}
	want := []string{"1: skipped: over the limit, 172% of limit", "2: would split, 86% of limit", "3: ok, 57% of limit"}
	if !slices.Equal(got, want) || !strings.HasSuffix(s.Conclusion, "is 3.") {
		t.Errorf("%q\n%s", got, s.Conclusion)
	}
}

func TestMessageRateLimitsOnlySends(t *testing.T) {
	for topicShare, want := range map[float64]int{0: 4, 0.5: 2, 1: 1} {
		r := sized(8, 3000, 10)
		r.MessageRate = 1000
		r.Stored = payload.NewStored(true, 80, 80, topicShare)
		if got := newDemand([]*report.Run{r}).fewest(1); got != want {
			t.Errorf("a share of %g needs %d partitions, want %d", topicShare, got, want)
		}
	}
}

func TestScaleStatesTheRateOfSingleDeletes(t *testing.T) {
	// The busiest group gets 194 messages per second.
	for ms, want := range map[float64]string{
		10: "at most about 100.0 messages/s of one group. The busiest group gets more, so its worker must delete in batches.",
		4:  "at most about 250.0 messages/s of one group.",
	} {
		runs := skewed(0.8, 200, 1000, 8)
		runs[0].Calls["delete"] = report.Call{P50MS: ms}
		s := (&scaleCommand{Target: 3000, P99: time.Second}).summarize(runs)
		if !slices.ContainsFunc(s.Findings, func(f string) bool { return strings.HasSuffix(f, want) }) {
			t.Errorf("%g ms: %q", ms, s.Findings)
		}
	}
}

// A message costs 1,000 bytes, so three partitions of 50,000 bytes per second run at 67%, and two at 100%.
func TestScaleCreatesOnlyTheQueuesThatItTests(t *testing.T) {
	created := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Attributes map[string]string }
		_ = json.NewDecoder(r.Body).Decode(&in) // The list of queues shows a failure.
		if a := in.Attributes; a != nil {
			created <- a["YdbMinActivePartitions"] + "x" + a["YdbPartitionWriteSpeedBytes"]
		}
		_, _ = io.WriteString(w, `{"QueueUrl":"http://host/0/q","Attributes":{"YdbPartitionWriteSpeedBytes":"50000","YdbTopicRetentionSeconds":"60"}}`) // The client notices.
	}))
	defer server.Close()

	file := filepath.Join(t.TempDir(), "scale.json")
	args := "scale --quiet --scenario=send --body=920 --write-speed=50000 --target=100 --p99=1m --warmup=0s --duration=50ms --connections=1"
	var out strings.Builder
	if status := run(t.Context(), append(strings.Fields(args), "--endpoint="+server.URL, "--report="+file), &out, &out); status != exitOK {
		t.Fatalf("status %d:\n%s", status, &out)
	}

	if !strings.Contains(out.String(), "YdbTopicRetentionSeconds of 60, the load takes about 5.7 MiB") {
		t.Errorf("the storage is missing:\n%s", &out)
	}

	var queues []string
	for len(created) > 0 {
		queues = append(queues, <-created)
	}
	if !slices.Equal(slices.Compact(queues), []string{"8x50000", "4x50000", "3x50000"}) {
		t.Errorf("created %q:\n%s", queues, &out)
	}

	runs, _, err := report.ReadRuns(file)
	if err != nil || runs[0].Partitions != 3 || !strings.Contains(runs[0].Check[0], " --partitions=3 ") {
		t.Errorf("%v:\n%s", err, &out)
	}
}

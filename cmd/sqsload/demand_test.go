package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/report"
)

// skewed returns runs on 1,000 groups that all met their target of 3,000 messages per second.
func skewed(skew float64, body int, messageRate float64, counts ...int) (runs []*report.Run) {
	for _, n := range counts {
		r := sized(n, 3000, 10)
		r.Groups = 1000
		r.Skew = skew
		r.BodyBytes = body
		r.MessageRate = messageRate
		bounds{p99: time.Second}.judge(r)
		runs = append(runs, r)
	}
	return runs
}

func TestSizingJudgesTheBusiestPartition(t *testing.T) {
	for name, tc := range map[string]struct {
		runs                []*report.Run
		conclusion, warning string
	}{
		"even":               {skewed(0, 700, 1000, 4, 8), "is 4.", ""},
		"would split":        {skewed(0, 1024, 1000, 4, 8), "is 8.", ""},
		"all would split":    {skewed(0, 1024, 1000, 4), "without a split. Try --partitions 5,", ""},
		"uneven":             {skewed(1, 950, 1000, 4, 8), "is 8.", "Warning"},
		"burst":              {skewed(0, 100, 2800, 1, 2), "is 2.", "107% of its message rate of about 2800 messages/s. Only the burst allowance carried this short run."},
		"no reserve":         {skewed(0, 50, 3050, 1, 2), "is 2.", "of 1 has almost no reserve"},
		"no alternative":     {skewed(0, 50, 3050, 1), "is 1.", "of 1 has almost no reserve"},
		"almost full":        {skewed(2, 100, 1880, 2), "more partitions hardly help: it needs 97%", "burst allowance"},
		"too few":            {skewed(0, 1024, 1000, 1), "Try --partitions 5,", "does not enforce the quota"},
		"a group's bytes":    {skewed(2, 1024, 0, 8), "more partitions cannot help: it needs 213% of the write speed of 1 MiB/s.", "took 2.3 times"},
		"a group's messages": {skewed(2, 100, 1700, 8), "more partitions cannot help: it needs 107% of the message rate", "burst allowance"},
	} {
		s := (&scaleCommand{Target: 3000, P99: time.Second}).summarize(tc.runs)
		recommended := strings.HasPrefix(tc.conclusion, "is ")
		if !strings.Contains(s.Conclusion, tc.conclusion) || (s.Commands != "") != recommended {
			t.Errorf("%s: %q with %q, want %q", name, s.Conclusion, s.Commands, tc.conclusion)
		}
		if !strings.Contains(s.Warning, tc.warning) || (s.Warning == "") != (tc.warning == "") {
			t.Errorf("%s: the warning is %q, want %q", name, s.Warning, tc.warning)
		}
		if !tc.runs[len(tc.runs)-1].Overall.Passed {
			t.Errorf("%s: --fail-on-miss fails although the server met the bounds", name)
		}
	}
}

// The accepted messages of a throttled load are more even than the offered ones.
func TestThrottledGroupIsNoSignOfAMissingQuota(t *testing.T) {
	runs := skewed(2, 1024, 0, 8)
	runs[0].Calls["send"] = report.Call{Messages: 20_000}
	if got := newDemand(runs).quotaWarning(runs); got != "" {
		t.Error(got)
	}
}

func TestGroupThatReceiversCannotKeepUpWith(t *testing.T) {
	for work, want := range map[float64]bool{0: false, 0.1: true} {
		runs := skewed(0.5, 100, 1000, 4)
		runs[0].Work = work
		runs[0].Calls["delete"] = report.Call{P50MS: 150}

		s := (&scaleCommand{Target: 3000, P99: time.Second}).summarize(runs)
		if (s.Commands == "") != want || strings.Contains(s.Conclusion, "40.0 of its 48.5 messages/s") != want {
			t.Errorf("%g s of work: %q with %q", work, s.Conclusion, s.Commands)
		}
	}
}

func TestRoomToGrow(t *testing.T) {
	for _, tc := range []struct{ partitions, shards, want int }{{1, 0, 16}, {3, 0, 12}, {10, 0, 20}, {8, 8, 32}, {64, 0, 100}, {100, 0, 200}} {
		if got := roomToGrow(&report.Run{Partitions: tc.partitions, Shards: tc.shards}); got != tc.want {
			t.Errorf("%+v: got %d", tc, got)
		}
	}
}

func TestReportRendersScale(t *testing.T) {
	runs := skewed(0.8, 100, 1000, 2, 8)
	runs[1].Skipped = []int{1}
	runs[1].Check = []string{"sqsload run"}
	runs[0].BusiestGroup = newDemand(runs).group
	want, err := (&scaleCommand{Target: 3000, P99: time.Second}).summarize(runs).Render()
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	c := &reportCommand{Reports: []string{filepath.Join(dir, "scale.json")}, HTML: filepath.Join(dir, "scale.html")}
	if err := report.Write(c.Reports[0], runs); err != nil {
		t.Fatal(err)
	}
	if err := c.Run(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(c.HTML); err != nil || string(got) != string(want) {
		t.Errorf("the page differs from that of scale: %v", err)
	}
}

func TestReleasedScaleReportHasNoMessageRate(t *testing.T) {
	s, err := restoreScale(skewed(1.2, 100, 0, 8))
	if err != nil || !strings.Contains(s.Warning, unknownRateNote) || !strings.Contains(s.Findings[0], "23.1%") {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestRestoreScaleRejectsOtherLists(t *testing.T) {
	for want, r := range map[string]*report.Run{
		"sqsload ramp --html": {Partitions: 1, Overall: &report.Result{}},
		"groups":              {Partitions: 1, Groups: 1 << 30},
		"1000000 partitions":  {Partitions: 1, Skipped: []int{1 << 30}},
		"partitions":          {Partitions: 1 << 30},
	} {
		if _, err := restoreScale([]*report.Run{r}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

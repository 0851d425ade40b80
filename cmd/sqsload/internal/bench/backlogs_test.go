package bench

import (
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/testing/testcheck"
)

func TestSelectingBacklogs(t *testing.T) {
	for only, want := range map[string]int{"backlogs": 15, "backlogs/takeover": 2, "backlogs/cloud-1x10-": 2, "backlogs/none": 0} {
		selected := 0
		for _, w := range backlogsWorkloads() {
			if selects(only, "backlogs", w.name()) {
				selected++
			}
		}

		c := Command{Only: []string{only}}
		if err := c.checkOnly(); selected != want || (err == nil) != (want > 0) {
			t.Errorf("%s selects %d workloads, want %d; error: %v", only, selected, want, err)
		}
	}
}

func TestBacklogsVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		run           backlogsRun
		missed, fails bool
	}{
		"within the targets": {backlogsRun{peakBytes: 500 << 20, HealthyWait: time.Second}, false, false},
		"too much memory":    {backlogsRun{peakBytes: 513 << 20}, true, true},
		"a long wait":        {backlogsRun{HealthyWait: 2 * time.Second}, true, false},
		"a stall":            {backlogsRun{HealthyWait: 11 * time.Second}, true, true},
		"a loss":             {backlogsRun{lost: 1}, true, true},
		"an unserved queue":  {backlogsRun{Unserved: 1}, true, true},
	} {
		result := backlogsWorkloads()[0].result(c.run)
		var text strings.Builder
		b := report.Bench{Backlogs: []report.Quota{result}}
		testcheck.Must(t, b.Text(&text))

		if showsFault(result) != c.fails || strings.Contains(text.String(), "missed") != c.missed {
			t.Errorf("%s: the command fails: %v, want %v; want a miss: %v%s", name, showsFault(result), c.fails, c.missed, &text)
		}
	}
}

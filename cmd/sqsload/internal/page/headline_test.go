package page

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/cmd/sqsload/internal/groups"
	"sqsgate/cmd/sqsload/report"
)

func TestOrderOfThePage(t *testing.T) {
	r := sample(1)
	r.FIFO = true
	r.Groups = 1000
	r.Skew = 0.8
	r.Endpoint = "http://gateway:9324"
	r.Started = time.Date(2026, 3, 4, 5, 6, 0, 0, time.UTC)
	r.BusiestGroup = groups.NewBusiest(0.065, 400, 1024)
	r.Operations = &report.Operations{Target: 40, Due: 1120, Completed: 1120, Achieved: 1120}

	rest := render(t, r)
	for _, want := range []string{
		"Target rate reached: 400 of 400 messages/s",
		"1000 groups, skew 0.8 · http://gateway:9324 · 2026-03-04 05:06 UTC",
		"6.5% of the messages: 26 messages/s and 26 KiB/s",
		`<figure class="wide">`, "chart-rate", "chart-memory", "<details><summary>Splits (2)",
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("%q is missing or too early", want)
		}
		rest = after
	}
}

func TestThroughputHasTargetAndPartitions(t *testing.T) {
	r := sample(1)
	r.Rate = 40
	lines := charts([]*report.Run{r})[0].Lines
	for label, want := range map[string][]num{"target": {400}, "partitions": {1, 2, 3}} {
		i := slices.IndexFunc(lines, func(l line) bool { return l.Label == label })
		if i < 0 || !slices.Equal(slices.Compact(lines[i].Values), want) {
			t.Errorf("no line %q with the values %v", label, want)
		}
	}
}

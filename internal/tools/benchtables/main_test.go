package main

import (
	"os"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/report"
)

func TestFigureHasTwoSignificantDigits(t *testing.T) {
	for value, want := range map[float64]string{0.8349: "0.83", 7.04: "7", 89.4: "89", 996: "1,000", 4349: "4,300", 123456: "120,000"} {
		if got := figure(value); got != want {
			t.Errorf("figure(%g) = %s, want %s", value, got, want)
		}
	}
}

func TestUpdateReplacesOnlyTheTablesThatWereMeasured(t *testing.T) {
	const unmeasured = "<!-- table sns -->\n| kept |\n<!-- end -->\n"
	page := "Text.\n<!-- table round-trips -->\n| old |\n<!-- end -->\n" + unmeasured
	b := report.Bench{RoundTrips: []report.RoundTrips{{Operation: "send", Measured: 1.09}}}

	want := "Text.\n<!-- table round-trips -->\n| operation | round trips |\n|---|---:|\n| send | 1.1 |\n\nMeasured with Go 1.27.5.\n<!-- end -->\n" + unmeasured
	if got := update(page, tables(&b), "go1.27.5"); got != want {
		t.Errorf("the page is\n%s\nwant\n%s", got, want)
	}
}

func TestShareIsThatOfTheNearerLimit(t *testing.T) {
	run := &report.Run{
		Scenario: "send-batch", Seconds: 2, TotalCalls: 2000, Server: &report.Usage{CPUMicrosPerCall: 200},
		Calls: map[string]report.Call{"send": {MessagesPerSecond: 10_000, P50MS: 3, P99MS: 9}},
	}
	for groupCommits, want := range map[float64]string{20_000: "0.5", 100_000: "0.25"} {
		limits := &report.Limits{Echo: report.Limit{PerSecond: 4000}, Group: report.Limit{PerSecond: groupCommits}}
		b := report.Bench{Figures: []report.Figure{{Scenario: "send-batch", Limits: limits, Runs: []*report.Run{run}}}}
		if got := strings.Join(throughput(&b).rows[0], " "); got != "SendMessageBatch 10,000 "+want+" 3 9 200" {
			t.Errorf("with %g group commits a second, the row is %q, want the share %s", groupCommits, got, want)
		}
	}
}

func TestManualMarksEveryTableOnce(t *testing.T) {
	marks := map[string]int{}
	for _, path := range []string{"../../../README.md", "../../../docs/benchmarks.md"} {
		page, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range markedTable.FindAllStringSubmatch(string(page), -1) {
			marks[match[1]]++
		}
	}

	for name := range tables(new(report.Bench)) {
		if marks[name] != 1 {
			t.Errorf("the table %s is marked %d times, want once", name, marks[name])
		}
		delete(marks, name)
	}
	if len(marks) > 0 {
		t.Errorf("the manual marks unknown tables: %v", marks)
	}
}

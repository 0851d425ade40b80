package bench

import (
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/internal/testing/testcheck"
)

func TestOnlySelectsWideRows(t *testing.T) {
	for only, want := range map[string]int{"wide": 18, "wide/fifo": 6, "wide/groups-20ms": 3, "wide/standard-0ms-cycle": 1, "wide/cycle": 0} {
		selected := 0
		for _, row := range wideRows() {
			if selects(only, "wide", row.Name()) {
				selected++
			}
		}
		c := Command{Only: []string{only}}
		if err := c.checkOnly(); selected != want || (err == nil) != (want > 0) {
			t.Errorf("--only %s selects %d rows with the error %v, want %d", only, selected, err, want)
		}
	}
}

func TestWideTableShowsEachWidthAndItsViolations(t *testing.T) {
	row := wideRows()[2]
	row.Costs = []report.WidthCost{
		{GatewayMicros: 100, StorageMicros: 30, Writes: 0.25, Run: &report.Run{Partitions: 1}},
		{GatewayMicros: 200, StorageMicros: 60, Writes: 3, Run: &report.Run{Partitions: 8, Checked: true, Ledger: ledger.Result{Lost: 1}}},
	}
	var out strings.Builder
	testcheck.Must(t, (&report.Bench{Wide: []report.Wide{row}}).Text(&out))

	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"1 / 8 partitions", "standard-0ms-cycle 0 / 0 100 / 200 30 / 60 0.25 / 3.00", "FAILED: 1 violations"} {
		if !strings.Contains(got, want) {
			t.Errorf("printed %q, want it to contain %q", got, want)
		}
	}
}

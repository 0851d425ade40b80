package page

import (
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/report"
)

func TestDifferencesHaveThePercentilesOfTheRuns(t *testing.T) {
	a, b := sample(1), sample(1)
	a.Calls["send"] = report.Call{P99MS: 12000}
	b.Calls["send"] = report.Call{P99MS: 3000}

	const row = "<td>send p99</td><td>12000</td><td>3000</td><td>ms</td><td>-75.0 %</td><td>unknown</td><td></td>"
	if !strings.Contains(render(t, a, b), row) {
		t.Errorf("the page lacks %s", row)
	}
}

func TestUpperBoundsAreMarked(t *testing.T) {
	r := sample(1)
	exact := render(t, r)
	r.Series.Recorded = nil
	r.Series.Merged = true
	bounded := render(t, r)

	for _, mark := range []string{"<td>≤ ", "percentiles of a merged report are upper bounds"} {
		if strings.Contains(exact, mark) || !strings.Contains(bounded, mark) {
			t.Errorf("want %q on the merged page only", mark)
		}
	}
}

func TestPartitionTableFollowsTheFirstChart(t *testing.T) {
	above, below, found := strings.Cut(render(t, sample(1)), "<th>partitions</th>")
	if charts := strings.Count(above, "<figure"); !found || charts != 1 {
		t.Errorf("%d charts are above the table", charts)
	}
	if strings.Contains(below, "<details open") {
		t.Error("the raw fields are not collapsed")
	}
}

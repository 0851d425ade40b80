package report

import (
	"slices"
	"strings"
	"testing"
)

func TestLaggingVerdicts(t *testing.T) {
	var b Bench
	b.AddLagging(QuotaRow{Name: "share", Measured: 0.08, AtLeast: 0.8})
	b.AddLagging(QuotaRow{Name: "restart", Measured: 0.4, AtMost: 3})
	b.AddLagging(QuotaRow{Name: "split", Measured: 25})
	var rows []string
	for line := range strings.Lines(strings.TrimSpace(b.lagging())) {
		rows = append(rows, strings.Join(strings.Fields(line), " "))
	}
	want := []string{"share 0.08 at least 0.8 missed", "restart 0.40 at most 3 met", "split 25.00"}
	if !slices.Equal(rows[1:], want) {
		t.Errorf("the rows are %q, want %q", rows[1:], want)
	}
}

package report

import (
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/internal/ledger"
)

func runsAt(rates ...float64) (runs []*Run) {
	for _, rate := range rates {
		runs = append(runs, cycles(rate, ledger.Result{}))
	}
	return runs
}

func TestMedianRun(t *testing.T) {
	for want, rates := range map[float64][]float64{
		7:  {7},
		10: {30, 10},
		20: {30, 10, 20},
		3:  {9, 1, 3, 2, 8},
	} {
		f := Figure{Runs: runsAt(rates...)}
		if got := f.Median().Figure(); got != want {
			t.Errorf("the median of %v is %v, want %v", rates, got, want)
		}
		if got := f.Runs[0].Figure(); got != rates[0] {
			t.Errorf("the runs %v were reordered", rates)
		}
	}
}

func TestYDBFigures(t *testing.T) {
	b := &Bench{YDB: []Figure{{Scenario: "life", Runs: runsAt(300, 100, 200)}}}
	b.YDB[0].Runs[0].Ledger.CameBack = 1
	var out strings.Builder
	if err := b.Text(&out); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"--ydb: send, receive, delete 200 - 300 100 200", "check FAILED: 1 violations"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestSingleHasMedianBaselines(t *testing.T) {
	var s Single
	for _, rates := range [][2]float64{{900, 20}, {700, 30}, {800, 10}} {
		s.Add(&Run{}, Limits{Echo: Limit{PerSecond: rates[0]}, Sync: Limit{PerSecond: rates[1]}})
	}
	if s.BareHTTP != 800 || s.Syncs != 20 {
		t.Errorf("the baselines are %v and %v, want 800 and 20", s.BareHTTP, s.Syncs)
	}
}

func TestMedianShardedHidesNoViolation(t *testing.T) {
	var runs []Sharded
	for _, busiest := range []float64{30, 10, 20} {
		runs = append(runs, Sharded{Micros: []float64{1, busiest}, Run: cycles(1, ledger.Result{})})
	}
	if got := MedianSharded(runs); got.Busiest() != 20 {
		t.Errorf("the busiest gateway took %v µs, want 20", got.Busiest())
	}
	runs[0].Run.Ledger.CameBack = 1
	if got := MedianSharded(runs); got.Run != runs[0].Run {
		t.Error("the run with a violation was not chosen")
	}
}

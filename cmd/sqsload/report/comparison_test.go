package report

import (
	"math"
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/internal/ledger"
)

func TestComparison(t *testing.T) {
	c := NewComparison([2]string{"old", "new"})
	for _, r := range [][2]float64{{100, 200}, {1000, 2000}, {50, 110}} {
		c.Add([2]*Run{cycles(r[0], ledger.Result{}), cycles(r[1], ledger.Result{})})
	}
	if len(c.Ratios) != 2 || c.Ratios[1].Name != "server CPU per call" { // of latencies and the client's time the runs know nothing
		t.Fatalf("%+v", c.Ratios)
	}
	// The rates differ twentyfold between rounds; their ratio does not.
	r := c.Ratios[0]
	if math.Abs(r.Mean-2.065) > .001 || r.Least != 2 || r.Most != 2.2 || r.Spread < 1.1 || r.Spread > 1.2 {
		t.Errorf("%+v", r)
	}
	c.Cut = true
	var out strings.Builder
	if err := c.Text(&out); err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(out.String(), "ABORTED: only the first 3 rounds") || !strings.Contains(out.String(), "new / old, 3 rounds") {
		t.Error(out.String())
	}
	one := NewComparison([2]string{"a", "b"})
	one.Add([2]*Run{cycles(1, ledger.Result{}), cycles(2, ledger.Result{})})
	if one.Ratios[0].Spread != 0 {
		t.Errorf("one round has a spread: %+v", one.Ratios)
	}
}

package load

import (
	"testing"
	"time"
)

func TestLatenciesAboveAMinute(t *testing.T) {
	for _, work := range []time.Duration{2 * time.Minute, time.Hour} {
		r := runOn(t, &fake{}, Options{Scenario: Cycle, Connections: 2, Work: work})

		want := float64(work.Milliseconds())
		if got := r.Operation().P99MS; !near(got, want) {
			t.Errorf("the report has a p99 of %g ms, want %g", got, want)
		}

		var highest float64
		for _, p := range r.Series.Points {
			highest = max(highest, p.Calls["life"].P99MS)
		}
		if !near(highest, want) {
			t.Errorf("the series has a p99 of %g ms, want %g", highest, want)
		}
	}
}

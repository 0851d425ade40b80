package load

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// A meter whose start lies in the past wakes late by that time.
func TestStallMeter(t *testing.T) {
	for _, tc := range []struct {
		stalled, running time.Duration
		want             float64
	}{
		{0, 2 * time.Second, 0},
		{time.Second + stallProbe, 3*time.Second - stallProbe, 0.25},
		{500 * time.Millisecond, 100 * time.Millisecond, 0}, // too short to tell
	} {
		synctest.Test(t, func(t *testing.T) {
			m := startStallMeter(time.Now().Add(-tc.stalled))
			testcheck.Sleep(tc.running + time.Millisecond)
			if got := m.stop(); got != tc.want {
				t.Errorf("%+v: got %g", tc, got)
			}
		})
	}
}

package gateway

import (
	"testing"
	"time"
)

// SDKs correct their clocks from the Date header, so it must be the current second in GMT.
func TestDates(t *testing.T) {
	t.Parallel()
	var d dates
	at := time.Date(2026, 1, 2, 4, 4, 5, 0, time.FixedZone("", 3600))
	for after, want := range map[time.Duration]string{0: "05", 999 * time.Millisecond: "05", time.Second: "06", -time.Millisecond: "04"} {
		if got := d.of(at.Add(after)); got != "Fri, 02 Jan 2026 03:04:"+want+" GMT" {
			t.Errorf("after %v: %s", after, got)
		}
	}
}

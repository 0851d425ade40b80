package fairness

import "testing"

// TestEffort compares the processing time with a sum over every millisecond.
func TestEffort(t *testing.T) {
	for _, c := range []struct {
		ms, from, to int64
		flight       int
	}{
		{0, 0, 0, 0},
		{7, 0, 59_999, 0},
		{7, 0, 60_000, 0},
		{7, 59_999, 60_001, 3},
		{1 << 40, 1, 30 * 60_000, 0},
		{0, 5, 59_999, 120_000},
		{0, 5, 60_000, 120_000},
		{0, 5, 47*60_000 + 17, 120_000},
		{1 << 50, 5, 70*60_000 + 17, 120_000},
		{3, 61_000, 80 * 60_000, 1},
	} {
		want := c.ms
		for now := c.from + 1; now <= c.to; now++ {
			want += int64(c.flight)
			if now%60_000 == 0 {
				want /= 2
			}
		}

		effort := Effort{Millis: c.ms, At: c.from}
		if got := effort.Upto(c.to, c.flight); got != want {
			t.Errorf("%+v: %d, want %d", c, got, want)
		}
	}
}

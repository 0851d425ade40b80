package course

import (
	"testing"

	"sqsgate/cmd/sqsload/series"
)

func TestCeiling(t *testing.T) {
	for name, tc := range map[string]struct {
		sent []int64
		want float64
	}{
		"no limit":         {[]int64{500, 490, 510, 500, 500, 500}, 0},
		"pause":            {[]int64{400, 0, 0, 0, 2100, 500}, 0},
		"pause at the end": {[]int64{500, 500, 500, 300, 0, 0}, 0},
		"burst":            {[]int64{200, 100, 100, 100, 100, 100}, 100},
		"slow start":       {[]int64{0, 0, 200, 100, 100, 100}, 100},
		"late responses":   {[]int64{200, 100, 100, 100, 100, 40}, 100},
	} {
		var points []series.Point
		for i, n := range tc.sent {
			points = append(points, series.Point{From: float64(i), To: float64(i + 1), Calls: map[string]series.Call{"send": {Messages: n}}})
		}
		if got := Ceiling(points, 500); got != tc.want {
			t.Errorf("%s: %g messages/s, want %g", name, got, tc.want)
		}
	}
}

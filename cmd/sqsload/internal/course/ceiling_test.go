package course

import (
	"slices"
	"testing"

	"sqsgate/cmd/sqsload/series"
)

func TestCeiling(t *testing.T) {
	for name, tc := range map[string]struct {
		sent   []int64
		want   float64
		steady bool
	}{
		"no limit":       {[]int64{500, 490, 510, 500, 500, 500, 500, 500}, 0, true},
		"burst":          {[]int64{200, 100, 100, 100, 100, 100, 100, 100}, 100, true},
		"slow start":     {[]int64{0, 0, 10, 190, 100, 100, 100, 100, 100, 100}, 100, true},
		"too short":      {[]int64{0, 0, 200, 100, 100, 100, 100, 100}, 0, false},
		"pause":          {[]int64{200, 100, 0, 0, 0, 0, 0, 0}, 0, false},
		"late responses": {[]int64{20, 80, 220, 170, 110, 100, 100, 100}, 0, false},
		"lumps":          {slices.Repeat([]int64{2, 73, 176, 73, 176}, 6), 100, true},
		"recovered":      {[]int64{200, 100, 100, 0, 0, 0, 200, 100, 100, 100, 100, 100, 100, 100}, 100, true},
	} {
		var points []series.Point
		for i, n := range tc.sent {
			points = append(points, series.Point{From: float64(i), To: float64(i + 1), Calls: map[string]series.Call{"send": {Messages: n}}})
		}
		if got, steady := Ceiling(points, 500); got != tc.want || steady != tc.steady {
			t.Errorf("%s: %g messages/s and %t, want %g and %t", name, got, steady, tc.want, tc.steady)
		}
	}
}

package tuning

import (
	"runtime"
	"testing"
)

func TestAddProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, tt := range []struct {
		name, variable      string
		cores, before, want int
	}{
		{"two cores", "", 2, 2, 3},
		{"a second time", "", 2, 3, 3},
		{"the operator's choice", "2", 2, 2, 2},
		{"a quota on a larger machine", "", 16, 2, 2},
		{"one core", "", 1, 1, 1},
	} {
		t.Setenv("GOMAXPROCS", tt.variable)
		runtime.GOMAXPROCS(tt.before)
		AddProcessor(tt.cores)
		if got := runtime.GOMAXPROCS(0); got != tt.want {
			t.Errorf("%s: GOMAXPROCS is %d, want %d", tt.name, got, tt.want)
		}
	}
}

package tuning

import (
	"os"
	"runtime"
)

// AddProcessor raises GOMAXPROCS to three on a machine with two cores, unless the variable is set.
// A goroutine that is blocked in the store's fsync holds its processor until the runtime notices,
// which leaves half of the machine idle. Nothing changes under a CPU quota on a larger machine,
// where a third thread would exhaust the quota early and get all threads throttled.
func AddProcessor(cores int) {
	if cores == 2 && runtime.GOMAXPROCS(0) == cores && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(cores + 1)
	}
}

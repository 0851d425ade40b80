package main

import (
	"os"
	"runtime"
)

// addProcessor raises GOMAXPROCS to three on a machine with two cores, unless the variable is set.
// A goroutine that waits for the store's sync keeps its place until the runtime notices, and half
// of the machine is idle meanwhile. Under a CPU quota of a larger machine nothing changes: a third
// thread would use the quota up early, and all would wait.
func addProcessor(cores int) {
	if cores == 2 && runtime.GOMAXPROCS(0) == cores && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(cores + 1)
	}
}

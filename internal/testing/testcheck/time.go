package testcheck

import (
	"testing/synctest"
	"time"
)

// Sleep blocks the calling goroutine for d of virtual time. It panics outside a synctest bubble, where a test must wait
// for a condition instead.
func Sleep(d time.Duration) {
	if !InBubble() {
		panic("testcheck: cannot sleep in real time; use synctest.Test or Eventually")
	}

	time.Sleep(d) //nolint:forbidigo // virtual time
}

// Elapse sleeps, and then waits until the bubble's other goroutines have done all that is due. Only one goroutine
// of a bubble may wait in that way, so the goroutines that a test starts call Sleep.
func Elapse(d time.Duration) { synctest.Sleep(d) }

// InBubble reports whether the caller's clock is virtual. Only the real clock has a monotonic reading, which Round strips.
func InBubble() bool {
	now := time.Now()

	return now == now.Round(0) //nolint:staticcheck // Equal would ignore the difference.
}

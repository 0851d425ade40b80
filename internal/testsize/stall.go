package testsize

import (
	"fmt"
	"runtime/debug"
	"testing"
	"time"

	"sqsgate/internal/testcheck"
)

// maxVirtualTime is how much virtual time a quick test may take.
const maxVirtualTime = 24 * time.Hour

// LimitVirtualTime panics with the stacks of all goroutines if a quick test stalls in a synctest bubble. A bubble detects
// a deadlock only if no timer is pending, so every fixture that starts a ticker calls this function. It does nothing in
// real time, or in a run that includes slow tests.
func LimitVirtualTime(t testing.TB) {
	if !onlyQuick() || !testcheck.InBubble() {
		return
	}

	timer := time.AfterFunc(maxVirtualTime, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("%s is still running after %v of virtual time; it has stalled, or must be marked as slow", t.Name(), maxVirtualTime))
	})
	t.Cleanup(func() { timer.Stop() })
}

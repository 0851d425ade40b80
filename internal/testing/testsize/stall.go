package testsize

import (
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// maxVirtualTime is how much virtual time a quick test may take.
const maxVirtualTime = 24 * time.Hour

// slowTests holds the names of the top-level tests that have called Slow, themselves or in a subtest.
var slowTests sync.Map //nolint:gochecknoglobals // A testing.T cannot carry a value to its subtests.

func topLevelName(t testing.TB) string {
	name, _, _ := strings.Cut(t.Name(), "/")
	return name
}

// LimitVirtualTime panics with the stacks of all goroutines if a quick test stalls in a synctest bubble. A bubble detects
// a deadlock only if no timer is pending, so every fixture that starts a ticker calls this function. It does nothing in
// real time, in a slow test, or without -short.
func LimitVirtualTime(t testing.TB) {
	_, slow := slowTests.Load(topLevelName(t))
	if slow || !testing.Short() || !testcheck.InBubble() {
		return
	}

	timer := time.AfterFunc(maxVirtualTime, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("%s is still running after %v of virtual time; it has stalled, or must be marked as slow", t.Name(), maxVirtualTime))
	})
	t.Cleanup(func() { timer.Stop() })
}

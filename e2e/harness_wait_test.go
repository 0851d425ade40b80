//go:build e2e

package e2e

import (
	"testing"
	"time"
)

// pass sleeps, for tests of the expiry of a visibility timeout or a delay. To wait for an event, use
// testcheck.Eventually.
func pass(t testing.TB, d time.Duration) {
	t.Helper()
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.Context().Done():
		t.Fatal("the test has ended")
	}
}

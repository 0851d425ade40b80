//go:build e2e

package e2e

import (
	"runtime"
	"testing"
)

// moreLoopback is a reason for skipUnlessLinux.
const moreLoopback = "it connects from several loopback addresses, and other systems have only 127.0.0.1"

// skipUnlessLinux skips the test on any other system. The reason follows the word "because".
func skipUnlessLinux(t testing.TB, reason string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the test needs Linux, because " + reason)
	}
}

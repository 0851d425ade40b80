package testsize

import (
	"os"
	"strings"
	"testing"
)

// Slow skips the test under -short, unless TESTSIZE_SLOW is set, as by `make test SLOW=1`. It is for searches,
// which draw faults or delays at random while goroutines race, and for tests that take over a quarter of a second.
func Slow(t *testing.T) {
	t.Helper()
	if testing.Short() && os.Getenv("TESTSIZE_SLOW") == "" {
		t.Skip("slow; run `make test-slow`")
	}

	slowTests.Store(topLevelName(t), true)
}

// Long skips the test under -short. It is for slow tests, such as simulations, that take too long under the race
// detector to run there for every change.
func Long(t *testing.T) {
	t.Helper()
	if strings.Contains(t.Name(), "/") {
		t.Fatal("a subtest cannot be long, because the Makefile selects and skips long tests as a whole")
	}
	if testing.Short() {
		t.Skip("long; run `make test-long`")
	}
}

// Large skips the test under -short and under the race detector. It is for tests of large amounts, which
// take minutes there on paths that smaller tests cover, and for tests that measure memory.
func Large(t *testing.T) {
	t.Helper()
	Long(t)
	if Race {
		t.Skip("too large for the race detector; run `make test-long`")
	}
}

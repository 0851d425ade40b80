package testsize

import "testing"

// Slow skips the test under -short. It is for searches, which draw faults or delays at random while goroutines
// race, and for tests that take over a quarter of a second.
func Slow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow; run `make test-bulk`")
	}
}

// Large skips the test under -short and under the race detector. It is for tests of large amounts, which
// take minutes there on paths that smaller tests cover, and for tests that measure memory.
func Large(t *testing.T) {
	t.Helper()
	Slow(t)
	if Race {
		t.Skip("too large for the race detector; run `make test-bulk`")
	}
}

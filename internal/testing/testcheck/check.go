package testcheck

import (
	"errors"
	"testing"
	"time"
)

// pollInterval is the pause between two evaluations of a condition.
const pollInterval = 10 * time.Millisecond

// Must ends the test if err is not nil.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Eventually polls a condition until it holds. It ends the test if the condition is still false after the limit, and
// reports what the test waited for. In a synctest bubble, the limit is virtual time. The condition runs on the
// caller's goroutine, so it must bound its own waits.
func Eventually(t testing.TB, limit time.Duration, what string, holds func() bool) {
	t.Helper()
	EventuallySucceeds(t, limit, what, func() error {
		if !holds() {
			return errors.New("the condition is false")
		}
		return nil
	})
}

// EventuallySucceeds calls try until it returns nil, and fails the test after limit. A failure includes the last
// error.
func EventuallySucceeds(t testing.TB, limit time.Duration, what string, try func() error) {
	t.Helper()
	began := time.Now()
	for {
		err := try()
		if err == nil {
			return
		}
		if time.Since(began) > limit {
			t.Fatalf("not within %v: %s: %v", limit, what, err)
		}
		<-time.After(pollInterval)
	}
}

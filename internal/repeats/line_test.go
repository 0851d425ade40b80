package repeats_test

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/repeats"
	"sqsgate/internal/testing/testcheck"
)

func TestLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l repeats.Line
		a, b := errors.New("a"), errors.New("b")
		if l.Reset() {
			t.Error("it works, and failed before")
		}
		for i, step := range []struct {
			err       error
			wait      time.Duration
			shouldLog bool
		}{
			{a, 0, true},
			{a, time.Second, false},
			{b, time.Second, true},
			{a, 0, false},
			{a, 9 * time.Minute, false},
			{a, time.Minute, true},
			{b, 0, true},
			{a, time.Minute, false},
		} {
			testcheck.Sleep(step.wait)
			if got := l.ShouldLog(step.err); got != step.shouldLog {
				t.Errorf("step %d: shouldLog %v", i, got)
			}
		}
		if !l.Reset() || l.Reset() {
			t.Error("the end of a failure is told other than once")
		}
		if !l.ShouldLog(a) {
			t.Error("a failure after a success is not logged")
		}
	})
}

// Only a bounded number of failures is remembered.
func TestLineIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l repeats.Line
		reported := 0
		for i := range 1000 {
			if l.ShouldLog(errors.New(strconv.Itoa(i))) {
				reported++
			}
		}
		if reported != 100 {
			t.Errorf("%d were told", reported)
		}
		testcheck.Sleep(10 * time.Minute)
		if !l.ShouldLog(errors.New("another")) {
			t.Error("a failure is not logged ten minutes after all others")
		}
	})
}

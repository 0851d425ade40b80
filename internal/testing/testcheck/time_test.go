package testcheck

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepPanicsInRealTime(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("Sleep returned outside a bubble, want a panic")
		}
	}()

	Sleep(time.Nanosecond)
}

func TestElapseWaitsForWhatIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var fired atomic.Bool
		began := time.Now()
		time.AfterFunc(time.Hour, func() { fired.Store(true) })

		Elapse(time.Hour)

		if passed := time.Since(began); passed != time.Hour || !fired.Load() {
			t.Errorf("%v passed and the timer fired: %t; want an hour and true", passed, fired.Load())
		}
	})
}

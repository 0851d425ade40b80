package ondemand

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

func TestTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var ends []time.Duration
		task := New(func() {
			testcheck.Sleep(time.Second)
			ends = append(ends, time.Since(began))
		})
		task.Wake()
		synctest.Wait()
		task.Wake() // these two share a run
		task.Wake()
		testcheck.Sleep(10 * time.Second)
		task.Wake()
		task.Close()
		closed := time.Since(began)
		task.Wake()
		task.Close()
		if want := []time.Duration{time.Second, 2 * time.Second, 11 * time.Second}; !slices.Equal(ends, want) || closed != want[2] {
			t.Errorf("runs ended after %v and Close after %v, want %v", ends, closed, want)
		}
	})
}

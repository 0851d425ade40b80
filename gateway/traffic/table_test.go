package traffic

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

func always(Key) bool { return true }

func TestRecentCountsLapse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		table := NewTable(always)
		key := Key{Name: "orders"}

		// A message arrives in each of the first seven minutes, so the ring wraps around.
		for minute, want := range []int64{1, 2, 3, 4, 5, 5, 5, 4, 3, 2, 1, 0} {
			if minute < 7 {
				table.Add(key, Counts{Received: 1})
			}
			if got := table.Recent(key).Received; got != want {
				t.Errorf("minute %d: %d recent messages, want %d", minute, got, want)
			}
			testcheck.Sleep(time.Minute)
		}

		if got := table.find(key).totals().Received; got != 7 {
			t.Errorf("the total is %d, want 7", got)
		}
	})
}

func TestRequestThatOutlastsItsQueueLeavesNothing(t *testing.T) {
	t.Parallel()
	table := NewTable(func(Key) bool { return false })
	key := Key{Name: "deleted"}

	table.Add(key, Counts{EmptyReceives: 1})
	if table.find(key) != nil {
		t.Error("the table keeps the deleted queue")
	}
}

func TestAddAllocatesNothing(t *testing.T) {
	table := NewTable(always)
	key := Key{Name: t.Name(), Incarnation: 1 << 40}

	if got := testing.AllocsPerRun(100, func() { table.Add(key, Counts{Sent: 1}) }); got != 0 {
		t.Errorf("Add allocates %.0f times", got)
	}
}

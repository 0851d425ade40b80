package sessions_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/partition/sessions"
)

func acquire(t *testing.T, b *sessions.Budget, limit int) *sessions.Slot {
	t.Helper()
	s, err := b.Acquire(t.Context(), limit, func() {})
	testcheck.Must(t, err)
	return s
}

// wait starts a session that has to wait. The channel gets its slot, or nil if ctx has ended.
func wait(ctx context.Context, b *sessions.Budget, limit int) <-chan *sessions.Slot {
	granted := make(chan *sessions.Slot, 1)
	go func() {
		s, _ := b.Acquire(ctx, limit, func() {})
		granted <- s
	}()
	synctest.Wait()
	return granted
}

func TestEachWaiterAsksForOneSlotAndIdleOnesComeFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b sessions.Budget
		busy, recent, oldest := acquire(t, &b, 3), acquire(t, &b, 3), acquire(t, &b, 3)
		oldest.SetIdle()
		recent.SetIdle()

		for _, want := range [][3]bool{{true, false, false}, {true, true, false}, {true, true, true}} {
			wait(t.Context(), &b, 3)
			if got := [3]bool{oldest.Wanted(), recent.Wanted(), busy.Wanted()}; got != want {
				t.Errorf("wanted: got %v, want %v", got, want)
			}
		}
	})
}

func TestWaitersTakeTurnsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b sessions.Budget
		holder := acquire(t, &b, 1)
		cancelled, cancel := context.WithCancel(t.Context())
		gone, first, second := wait(cancelled, &b, 1), wait(t.Context(), &b, 1), wait(t.Context(), &b, 1)
		cancel()
		if <-gone != nil {
			t.Fatal("a cancelled waiter has got a slot")
		}

		holder.Release()
		holder = <-first
		synctest.Wait()
		if !holder.Wanted() || len(second) > 0 {
			t.Errorf("the first waiter is wanted: %t; the second has a slot: %t", holder.Wanted(), len(second) > 0)
		}
		holder.Release()
		if (<-second).Wanted() {
			t.Error("the last slot is wanted, although nobody waits")
		}
	})
}

func TestWaiterWithALowerLimitAsksForEnoughSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b sessions.Budget
		held := []*sessions.Slot{acquire(t, &b, 3), acquire(t, &b, 3), acquire(t, &b, 3)}
		granted := wait(t.Context(), &b, 2)
		if !held[0].Wanted() || !held[1].Wanted() || held[2].Wanted() {
			t.Fatal("want the two oldest slots to be asked for")
		}
		held[0].Release()
		held[1].Release()
		<-granted
	})
}

func TestOwnLimitGrowsOnlyWithRoomAndIsMeasuredEverMoreRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room, measurements := 0, 0
		b := sessions.Budget{Room: func(_ context.Context, most int) int {
			measurements++
			return min(room, most)
		}}
		for range sessions.InitialLimit {
			acquire(t, &b, 0)
		}
		// granted asks for one more slot every second, until it gets one.
		granted := func(tries int) bool {
			for range tries {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				_, err := b.Acquire(ctx, 0, func() {})
				cancel()
				if err == nil {
					return true
				}
			}
			return false
		}

		if granted(10) || measurements != 10 {
			t.Errorf("in an outage: %d measurements, want 10 and no slot", measurements)
		}
		room = 128
		if granted(80) || measurements != 14 {
			t.Errorf("behind a proxy: %d measurements, want 4 more and no slot", measurements)
		}
		room = 1000
		if !granted(10) || measurements != 15 {
			t.Errorf("with room: %d measurements, want 1 more and a slot", measurements)
		}
	})
}

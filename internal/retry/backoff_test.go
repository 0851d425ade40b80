package retry

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoffDoubles(t *testing.T) {
	t.Parallel()
	p := Backoff{First: 50 * time.Millisecond, Last: 2 * time.Second}
	for failures, whole := range map[int]time.Duration{
		0: 50 * time.Millisecond, 1: 100 * time.Millisecond, 5: 1600 * time.Millisecond, 6: 2 * time.Second, 1 << 40: 2 * time.Second,
	} {
		for range 100 {
			if got := p.After(failures); got < whole/2 || got > whole {
				t.Errorf("after %d failures %v, want %v at most and half of it at least", failures, got, whole)
			}
		}
	}
}

func TestWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		if !Wait(t.Context(), time.Second, nil) || time.Since(begin) != time.Second {
			t.Errorf("waited %v", time.Since(begin))
		}
		cut := make(chan struct{})
		close(cut)
		if !Wait(t.Context(), time.Hour, cut) {
			t.Error("a cut is not the end of the context")
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if (Backoff{First: time.Hour, Last: time.Hour}).Wait(ctx, 3) {
			t.Error("the context had ended")
		}
	})
}

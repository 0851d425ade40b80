package replica

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// Callers that arrive during a request share the next one. A request that hangs fails only its caller.
func TestCallersShareARequestThatBeganLater(t *testing.T) {
	for _, firstHangs := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := sharedEnd{turn: make(chan struct{}, 1)}
			var requests int64
			request := func(ctx context.Context) (int64, error) {
				requests++
				if requests == 1 && firstHangs {
					<-ctx.Done()
					return 0, ctx.Err()
				}
				testcheck.Sleep(time.Second)
				return requests, nil
			}
			got, want := make([]int64, 4), []int64{1, 2, 2, 2}
			if firstHangs {
				want[0] = 0
			}
			var callers sync.WaitGroup
			for i := range got {
				callers.Go(func() { got[i], _ = s.get(t.Context(), request) }) // a failure returns 0
				synctest.Wait()
			}
			callers.Wait()
			if !slices.Equal(got, want) {
				t.Errorf("first hangs: %v: results %v, want %v", firstHangs, got, want)
			}
		})
	}
}

package retry

import (
	"context"
	"errors"
	"time"
)

// WithGrace returns a context for a change that should not be abandoned halfway. It ignores the deadline of ctx. If ctx
// is canceled, it ends after the grace period, so that a stalled server cannot hold up a shutdown.
func WithGrace(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	unregister := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			Wait(longer, grace, nil)
			cancel()
		}
	})

	return longer, func() {
		unregister()
		cancel()
	}
}

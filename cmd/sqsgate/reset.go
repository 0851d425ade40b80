package main

import (
	"context"
	"log/slog"
	"time"

	"golang.org/x/sync/semaphore"

	"sqsgate/internal/retry"
)

const (
	// resetRetry is the interval at which a reset checks the free space, and retries the declarations.
	resetRetry = 100 * time.Millisecond
	// resetSpaceWait leaves time for the declarations within the timeout of the admin API.
	resetSpaceWait = 8 * time.Second
)

// resetter returns the function that deletes everything and applies the declarations again, or nil if
// the settings do not allow that.
func (p *gatewayProcess) resetter() func(context.Context) error {
	if !p.cfg.InMemory && !p.cfg.AllowReset {
		return nil
	}
	turn := semaphore.NewWeighted(1)
	return func(ctx context.Context) error {
		if err := turn.Acquire(ctx, 1); err != nil {
			return err
		}
		defer turn.Release(1)
		ctx, cancel := withDeadlineOnly(ctx) // A client that disconnects must not leave half a reset.
		defer cancel()
		err := p.reset(ctx)
		if err != nil {
			p.log.LogAttrs(ctx, slog.LevelWarn, "the reset is incomplete; retry it", slog.Any("error", err))
		}
		return err
	}
}

// withDeadlineOnly returns a context that ends at the deadline of ctx, but not if ctx is canceled.
func withDeadlineOnly(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(embeddedDeclareWait)
	}
	return context.WithDeadline(context.WithoutCancel(ctx), deadline)
}

// reset leaves the server unready until it has applied the declarations again.
func (p *gatewayProcess) reset(ctx context.Context) error {
	if p.hasDeclarations() {
		p.declaredAll.Store(false)
	}
	if err := p.server.Clear(ctx); err != nil {
		return err
	}
	p.awaitSpace(ctx)
	for {
		err := p.declareOnce(ctx)
		if err == nil {
			p.declaredAll.Store(true)
			return nil
		}
		if declarationError(err) != nil || !retry.Wait(ctx, resetRetry, nil) {
			return err
		}
	}
}

// awaitSpace waits until the embedded server has freed the space of deleted topics. The wait is bounded,
// because other files may fill the disk.
func (p *gatewayProcess) awaitSpace(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, resetSpaceWait)
	defer cancel()
	for p.diskFull() {
		if !retry.Wait(ctx, resetRetry, nil) {
			return
		}
	}
}

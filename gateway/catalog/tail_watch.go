package catalog

import (
	"context"
	"errors"
	"time"

	"sqsgate/internal/retry"
)

// behindTime is how long the tail may make no progress toward a position that the log is known to have.
const behindTime = 2 * time.Second

// awaitRetry is the polling interval of AwaitPosition.
const awaitRetry = time.Millisecond

var errBehind = errors.New("the read session does not deliver records that are in the log")

// Position returns the offset of the next record to be read from the log.
func (c *Catalog) Position() int64 { return c.at() }

// AwaitPosition waits until Position reaches offset, a position of the log, or ctx ends. A read
// session that stays behind offset is replaced, even after ctx has ended.
func (c *Catalog) AwaitPosition(ctx context.Context, offset int64) {
	if c.at() < offset {
		c.mu.Lock()
		c.expected = max(c.expected, offset)
		c.mu.Unlock()
		select {
		case c.behind <- struct{}{}:
		default:
		}
	}
	for c.at() < offset && retry.Wait(ctx, awaitRetry, nil) {
	}
}

// followWatched follows the log, and ends a read session that stays behind an expected position. Until then the
// gateway would use attributes that have been replaced. replacedAt is the position at which a session was last ended
// for this reason; the next one gets as long as it needs there.
func (c *Catalog) followWatched(ctx context.Context, based *bool, replacedAt *int64) (caughtUp bool, err error) {
	ctx, end := context.WithCancelCause(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-ctx.Done():
				return
			case <-c.behind:
			}
			for at, behind := c.lags(); behind && at != *replacedAt && retry.Wait(ctx, behindTime, nil); at, behind = c.lags() {
				if c.at() == at && c.Ready() == nil {
					*replacedAt = at
					end(errBehind)
				}
			}
		}
	}()
	caughtUp, err = c.follow(ctx, based)
	end(err)
	<-done
	return caughtUp, context.Cause(ctx)
}

// lags returns the position, and whether a later one is expected.
func (c *Catalog) lags() (position int64, behind bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.position, c.position < c.expected
}

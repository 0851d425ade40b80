package catalog

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"sqsgate/internal/retry"
)

// clockCheck is how often AwaitClock checks whether the measurement has ended.
const clockCheck = 10 * time.Millisecond

// ServerTime returns the time on the topic server's clock, as far as this gateway has measured it. The ages of messages
// and of the catalog's records are measured against this time.
func (c *Catalog) ServerTime() time.Time { return c.opts.Clock.Server() }

// LatestWriteTime returns an upper bound on the write times of all messages that exist now.
func (c *Catalog) LatestWriteTime() time.Time { return c.opts.Clock.Latest() }

// AwaitClock waits until Run has measured a remote server's clock. Before that, a gateway whose clock is ahead takes
// pending messages for expired, and delayed ones for visible. The measurement needs a write, so AwaitClock reports
// false once Writable fails. The caller may then show messages, but change only those that a user has seen and
// confirmed. AwaitClock returns ErrUnavailable if ctx ends first.
func (c *Catalog) AwaitClock(ctx context.Context) (measured bool, err error) {
	for c.opts.Clock.Unverified() {
		if c.log.Writable() != nil {
			return false, nil //nolint:nilerr // Searches must work on a full database.
		}

		if !retry.Wait(ctx, clockCheck, nil) {
			cause := fmt.Errorf("waiting for the write that compares the gateway's clock with the cluster's: %w", ctx.Err())
			return false, unavailable(cmp.Or(c.Ready(), cause))
		}
	}
	return true, nil
}

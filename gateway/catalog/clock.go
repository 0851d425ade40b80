package catalog

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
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
		if c.Writable() != nil {
			return false, nil //nolint:nilerr // Searches must work on a full database.
		}

		if !retry.Wait(ctx, clockCheck, nil) {
			cause := fmt.Errorf("waiting for the write that compares the gateway's clock with the cluster's: %w", ctx.Err())
			return false, unavailable(cmp.Or(c.Ready(), cause))
		}
	}
	return true, nil
}

// measureClock measures a remote server's clock from the write time of a no-op record, at startup and whenever the
// gateway's clock has been reset. Serving a queue's receives and deletes measures the clock too, but a gateway may own
// no queue.
func (c *Catalog) measureClock(ctx context.Context) {
	if c.opts.Clock == nil || !c.opts.Clock.Remote || c.await(ctx) != nil {
		return
	}

	for {
		if c.opts.Clock.Unverified() && c.Writable() == nil {
			measurement := c.opts.Clock.Measure()
			if o, err := c.write(ctx, probeRecord()); err == nil { // The error is ignored, because client requests report an outage.
				measurement.End(time.UnixMilli(o.written))
			}
		}

		if !retry.Wait(ctx, probeInterval, nil) {
			return
		}
	}
}

// dropFutureCutoffs clears each expiry cutoff (Queue.ExpiredBefore) that was computed while the server's clock was
// ahead, because it would remove messages that have not expired.
func (c *Catalog) dropFutureCutoffs(ctx context.Context) []error {
	if c.opts.Clock.Unverified() {
		return nil
	}

	var dropped []string
	c.mu.Lock()
	for name, e := range c.state.queues {
		if !e.RetentionRaised.IsZero() && c.opts.Clock.IsFuture(e.RetentionRaised) {
			e.ExpiredBefore = time.Time{}
			e.RetentionRaised = time.Time{}
			c.state.queues[name] = e
			c.policy.stale = true
			dropped = append(dropped, name)
		}
	}
	c.mu.Unlock()

	for _, name := range dropped {
		c.logger.LogAttrs(ctx, slog.LevelInfo, "ignoring the time at which a retention period was raised, because it is in the future",
			slog.String("queue", name))
		c.requestSnapshot()
	}
	return nil
}

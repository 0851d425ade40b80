package catalog

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/internal/format"
	"sqsgate/internal/retry"
)

var errNotJoined = errors.New("the format level of the new deployment is unknown until this gateway has joined it")

// awaitFirstLevel delays the first queue or SNS topic of a deployment until its format level is recorded.
//
// A new log has the oldest level, because only the membership can show that no earlier release runs. Requests would
// meanwhile be rejected, or store their data in the oldest formats. Every request that depends on the level needs an
// entry, and every gateway reads the log in order, so no other request has to wait.
func (c *Catalog) awaitFirstLevel(ctx context.Context) error {
	if c.opts.SharedLevel == nil {
		return nil
	}
	if err := c.await(ctx); err != nil {
		return err
	}
	if c.Level() >= format.Latest || c.hasEntries() {
		return nil
	}

	level, ok := c.opts.SharedLevel(ctx)
	if !ok {
		return unavailable(errNotJoined)
	}

	for c.RecordedLevel() < level {
		if err := c.whyStopWaiting(ctx); err != nil {
			return unavailable(fmt.Errorf("recording the format level of the new deployment: %w", err))
		}
		retry.Wait(ctx, blockedCheck, c.LevelRecorded(level))
	}
	return nil
}

// hasEntries reports whether the log has a queue or an SNS topic.
func (c *Catalog) hasEntries() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()

	return len(c.state.queues) > 0
}

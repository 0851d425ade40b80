package catalog

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/internal/format"
)

var (
	errNotJoined        = errors.New("the format level of the new deployment is unknown until this gateway has joined it")
	errLevelNotRecorded = errors.New("the format level of the new deployment is not recorded yet")
)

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

	// Another gateway can end the wait too, also if this one never becomes a member.
	for c.Level() < format.Latest && !c.hasEntries() {
		cause := c.awaitSharedLevel(ctx)
		if cause == nil {
			return nil
		}
		if err := c.waitError(ctx); err != nil {
			return unavailable(fmt.Errorf("%w: %w", cause, err))
		}
	}
	return nil
}

// awaitSharedLevel waits at most blockedCheck until the log has the level that all gateways support.
func (c *Catalog) awaitSharedLevel(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, blockedCheck)
	defer cancel()

	level, ok := c.opts.SharedLevel(ctx)
	if !ok {
		return errNotJoined
	}

	select {
	case <-c.LevelRecorded(level):
		return nil
	case <-ctx.Done():
		return errLevelNotRecorded
	}
}

// hasEntries reports whether the log has a queue or an SNS topic.
func (c *Catalog) hasEntries() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()

	return len(c.state.queues) > 0
}

package catalog

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/internal/format"
	"sqsgate/internal/retry"
)

// A format level is a version of the stored formats. A gateway that does not support the level would misread records, and
// lose them with its next snapshot. The catalog log therefore records the level, and such a gateway refuses to start.

// levelRetry is the time between attempts to record the format level.
const levelRetry = 5 * time.Second

// RecordedLevel returns the format level in the catalog log, or 0 if the log has none. The call takes no lock.
func (c *Catalog) RecordedLevel() format.Level { return format.Level(c.level.Load()) }

// noteLevel makes RecordedLevel reflect the format level in c.state. c.mu is held.
func (c *Catalog) noteLevel() {
	if c.state.level > c.RecordedLevel() {
		c.level.Store(uint32(c.state.level))
	}
}

// checkLevel returns a *SettingsError if a later release has recorded a format level that this release does not
// support.
func (c *Catalog) checkLevel() error {
	if err := c.RecordedLevel().Supported(); err != nil {
		return &SettingsError{Setting: "state-root", Value: c.opts.StateRoot, Err: err}
	}
	return nil
}

// encode returns the stored form of a record. It fails if a later release has raised the format level. Every record is
// written through this method.
func (c *Catalog) encode(r *record) ([]byte, error) {
	if err := c.RecordedLevel().Supported(); err != nil {
		return nil, unavailable(err)
	}
	return r.encode()
}

// recordLevel records this release's format level, and retries until that has succeeded or ctx ends. Startup must not
// wait for it: the record has no effect while a move task is active, and a full database rejects it. Only a gateway that
// serves can end either condition.
func (c *Catalog) recordLevel(ctx context.Context) {
	if c.await(ctx) != nil || c.RecordedLevel() >= format.Latest {
		return
	}

	isUpgrade := c.hasEntries()
	if len(c.ActiveTasks()) > 0 {
		c.logger.LogAttrs(ctx, slog.LevelInfo, "waiting to record the format level until no move task is active")
	}
	for !c.tryToRecordLevel(ctx) {
		if !retry.Wait(ctx, levelRetry, nil) {
			return
		}
	}
	if isUpgrade && c.RecordedLevel() == format.Latest {
		c.logger.LogAttrs(ctx, slog.LevelInfo, "format level recorded; gateways of release 0.7 or earlier cannot start")
	}
}

// tryToRecordLevel makes one attempt, and reports whether no further one is needed.
func (c *Catalog) tryToRecordLevel(ctx context.Context) bool {
	c.mu.RLock()
	settings := c.state.deployment
	obstacle := c.state.obstacle(c.names)
	c.mu.RUnlock()

	if settings == nil { // The level is stored with the settings.
		return !c.opts.RecordSettings
	}
	if obstacle == nil && c.RecordedLevel() < format.Latest {
		// A failure means that ctx has ended or that the catalog log is blocked, which Writable reports.
		_, _ = c.write(ctx, record{Op: opSettings, Deployment: settings, Replaces: settings, Protocol: format.Latest})
	}
	return c.RecordedLevel() >= format.Latest
}

package admission

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/format"
	"sqsgate/internal/retry"
)

// A format level is a version of the stored formats. A gateway that does not support the level would misread records, and
// lose them with its next snapshot. The catalog log therefore records the level, and such a gateway refuses to start.

// levelRetry is the time between attempts to record the format level.
const levelRetry = 5 * time.Second

// checkLevel returns a *SettingsError if a later release has recorded a format level that this release does not
// support.
func (g *Gate) checkLevel() error {
	if err := g.log.RecordedLevel().Supported(); err != nil {
		return &SettingsError{Setting: "state-root", Value: g.opts.StateRoot, Err: err}
	}
	return nil
}

// recordLevel records this release's format level, and retries until that has succeeded or ctx ends. Startup must not
// wait for it: the record has no effect while a move task is active, and a full database rejects it. Only a gateway that
// serves can end either condition.
func (g *Gate) recordLevel(ctx context.Context) {
	if g.log.Await(ctx) != nil || g.log.RecordedLevel() >= format.Latest {
		return
	}

	isUpgrade := g.log.HasEntries()
	if len(g.log.ActiveTasks()) > 0 {
		g.logger.LogAttrs(ctx, slog.LevelInfo, "waiting to record the format level until no move task is active")
	}
	for !g.tryToRecordLevel(ctx) {
		if !retry.Wait(ctx, levelRetry, nil) {
			return
		}
	}
	if isUpgrade && g.log.RecordedLevel() == format.Latest {
		g.logger.LogAttrs(ctx, slog.LevelInfo, "format level recorded; gateways of release 0.7 or earlier cannot start")
	}
}

// tryToRecordLevel makes one attempt, and reports whether no further one is needed.
func (g *Gate) tryToRecordLevel(ctx context.Context) bool {
	settings := g.log.Settings()
	obstacle := g.log.Obstacle()

	if settings == nil { // The level is stored with the settings.
		return !g.opts.RecordSettings
	}
	if obstacle == nil && g.log.RecordedLevel() < format.Latest {
		// A failure means that ctx has ended or that the catalog log is blocked, which Writable reports.
		_, _ = g.log.Append(ctx, replica.Record{Op: replica.OpSettings, Deployment: settings, Replaces: settings, Protocol: format.Latest})
	}
	return g.log.RecordedLevel() >= format.Latest
}

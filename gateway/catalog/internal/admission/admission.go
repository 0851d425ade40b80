package admission

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/catalog/internal/appender"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/repeats"
)

// checkTimeout bounds each call to the server while the settings are checked.
const checkTimeout = 10 * time.Second

// SettingsError means that a setting of this gateway contradicts the stored state. The gateway has
// changed no queue and must not serve any.
type SettingsError struct {
	// Setting is the name of the flag, such as "queue-root".
	Setting string
	// Value is this gateway's value.
	Value string
	// Err names the stored value and the remedy.
	Err error
}

func (e *SettingsError) Error() string { return fmt.Sprintf("--%s %q: %v", e.Setting, e.Value, e.Err) }

func (e *SettingsError) Unwrap() error { return e.Err }

// Options configures a Gate. Log, Server, Names and Logger are required.
type Options struct {
	Log    *replica.Log
	Server *scheme.Client
	Topics Ydb_Topic_V1.TopicServiceClient // reads the logs of other deployments
	Names  replica.Names
	// StateRoot is the state root as the operator has spelled it, for errors.
	StateRoot string
	// RecordSettings, ChangeFrom, Renaming and Admitting are described in catalog.Options.
	RecordSettings bool
	ChangeFrom     *replica.Deployment
	Renaming       func() error
	Admitting      func(ctx context.Context) error
	Logger         *slog.Logger
}

// Gate admits a catalog log for use while its settings match the gateway's.
type Gate struct {
	opts   Options
	log    *replica.Log
	server *scheme.Client
	names  replica.Names
	logger *slog.Logger

	older *olderCheck // set before the log is admitted; nil if admission did not wait for that check
}

// New returns a Gate.
func New(o Options) *Gate {
	return &Gate{opts: o, log: o.Log, server: o.Server, names: o.Names, logger: o.Logger}
}

// Run admits the log, records the format level, and keeps checking the settings until ctx ends. It fails only with a
// *SettingsError, or with the error of Options.Admitting.
func (g *Gate) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return g.admit(ctx) })
	group.Go(func() error { return g.watchOlderNeighbors(ctx) })
	group.Go(func() error { g.recordLevel(ctx); return nil })
	return group.Wait()
}

// admit lets requests use the catalog once this gateway's queue root and default consumer match those in the log, and
// keeps comparing them until ctx ends. It returns a *SettingsError if they do not match, or no longer do.
func (g *Gate) admit(ctx context.Context) error {
	select {
	case <-g.log.ReadOnce():
	case <-ctx.Done():
		return nil
	}

	var line repeats.Line
	for failures := 0; ; failures++ {
		err := g.settle(ctx)
		// A deployment that has lost the race of two first starts has no queues, and must not serve even briefly. One
		// with queues does not wait for this check.
		if err == nil && !g.log.HasEntries() {
			g.older, err = g.checkOlderNeighbors(ctx)
		}
		if err == nil && g.opts.Admitting != nil {
			if err := g.opts.Admitting(ctx); err != nil {
				return err
			}
		}
		g.log.SetPending(err)
		if err == nil {
			break
		}

		if _, wrong := errors.AsType[*SettingsError](err); wrong {
			return err
		}
		if ctx.Err() == nil && line.ShouldLog(err) {
			g.logger.LogAttrs(ctx, slog.LevelWarn, "cannot check the settings against the catalog; retrying", slog.Any("error", err))
		}
		if !scheme.Backoff(ctx, failures) {
			return nil
		}
	}

	// Requests wait for this call, so none is served under the wrong settings.
	g.log.Admit()

	// Keep checking, because another gateway can later store different settings, or upgrade the stored formats beyond
	// what this release supports.
	for {
		select {
		case <-g.log.SettingsChanged():
		case <-ctx.Done():
			return nil
		}
		if err := g.checkLevel(); err != nil {
			return err
		}
		if recorded := g.log.Settings(); recorded != nil && *recorded != g.names.Deployment() {
			return g.mismatch(*recorded)
		}
	}
}

// settle compares this gateway's settings with those in the catalog log, and returns nil when they match. It first
// records or replaces them if Options.RecordSettings or Options.ChangeFrom asks for that.
func (g *Gate) settle(ctx context.Context) error {
	own := g.names.Deployment()
	from := g.opts.ChangeFrom
	for {
		err := g.checkLevel()
		if err != nil {
			return err
		}
		switch recorded := g.log.Settings(); {
		case recorded == nil && !g.opts.RecordSettings, recorded != nil && *recorded == own:
			return nil
		case recorded == nil:
			// A full database must not prevent gateway startup, because operators need a running gateway to free
			// space with DeleteQueue.
			if err = g.recordFirst(ctx); errors.Is(err, appender.ErrBlocked) {
				return nil
			}
		case from != nil && *from == *recorded:
			err = g.recordChange(ctx, *recorded)
		default:
			err = g.mismatch(*recorded)
		}
		if err != nil {
			return err
		}
	}
}

// recordFirst stores the queue root and default consumer in a catalog log that has none yet, because it is new or from
// an earlier release. It first checks them against the stored queues and other deployments. An operator can skip those
// checks by setting ChangeFrom to this gateway's own settings.
func (g *Gate) recordFirst(ctx context.Context) error {
	first := g.names.Deployment()
	from := g.opts.ChangeFrom
	if from == nil || *from != first {
		err := g.checkStored(ctx)
		if from != nil {
			first = *from
			if wrong, ok := errors.AsType[*SettingsError](err); ok {
				wrong.Setting, wrong.Value = "change-settings-from", from.String()
			}
		}
		if err != nil {
			return err
		}
		if err := g.checkNeighbors(ctx); err != nil {
			return err
		}
	}
	return g.writeSettings(ctx, replica.Record{Op: replica.OpSettings, Deployment: &first})
}

func (g *Gate) recordChange(ctx context.Context, recorded replica.Deployment) error {
	obstacle := g.log.Obstacle()
	own := g.names.Deployment()
	if obstacle != nil {
		return disagreement(own, recorded, fmt.Errorf("cannot change the settings from %s: %w", recorded, obstacle))
	}
	if g.opts.Renaming != nil {
		if err := g.opts.Renaming(); err != nil {
			return err
		}
	}
	if err := g.checkNeighbors(ctx); err != nil {
		return err
	}
	return g.writeSettings(ctx, replica.Record{Op: replica.OpSettings, Deployment: &own, Replaces: &recorded})
}

// writeSettings appends a settings record and waits until it is applied. If the database accepts no writes
// and the record would store this gateway's settings for the first time, it returns appender.ErrBlocked and
// leaves the record queued.
func (g *Gate) writeSettings(ctx context.Context, r replica.Record) error {
	if g.log.IsReadOnly() {
		return errReadOnly
	}

	seq, result, err := g.log.Enqueue(r)
	if err != nil {
		return err
	}
	check := time.NewTicker(replica.BlockedCheck)
	defer check.Stop()
	for {
		select {
		case o := <-result:
			if o.Verdict == replica.Applied {
				g.logger.LogAttrs(ctx, slog.LevelInfo, "settings recorded", slog.String("queue_root", r.Deployment.QueueRoot),
					slog.String("consumer", r.Deployment.Consumer), slog.Bool("changed", r.Replaces != nil))
			}
			return nil
		case <-ctx.Done():
			g.log.Abandon(seq)
			return scheme.Unavailable(ctx.Err())
		case <-check.C:
		}
		if recorded := g.log.Settings(); recorded != nil && (r.Replaces == nil || *recorded != *r.Replaces) {
			return nil // a snapshot or another gateway's record has already stored settings
		}
		if blocked := g.log.Writable(); blocked != nil {
			if r.Replaces == nil && *r.Deployment == g.names.Deployment() {
				return blocked
			}
			g.log.SetPending(fmt.Errorf("recording the settings: %w", blocked))
		}
	}
}

// mismatch returns the error for recorded settings that differ from this gateway's.
func (g *Gate) mismatch(recorded replica.Deployment) error {
	return disagreement(g.names.Deployment(), recorded, fmt.Errorf(
		"the state root %s belongs to a deployment with --queue-root %q and --consumer %q; pass these values to serve its queues, or use another --state-root. "+
			"To rename its queues instead, pass --change-settings-from %s",
		g.names.State, recorded.QueueRoot, recorded.Consumer, recorded))
}

// disagreement returns a *SettingsError for the setting in which the two deployments differ.
func disagreement(own, other replica.Deployment, err error) error {
	if own.QueueRoot != other.QueueRoot {
		return &SettingsError{Setting: "queue-root", Value: own.QueueRoot, Err: err}
	}
	return &SettingsError{Setting: "consumer", Value: own.Consumer, Err: err}
}

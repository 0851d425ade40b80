package declare

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/clock"
	"sqsgate/internal/sns/entry"
)

// An operator may raise MessageRetentionPeriod at run time to keep a backlog from expiring. This file prevents the next
// gateway startup from restoring the shorter, configured value while that backlog exists.

const (
	// A queue counts as having a backlog if a message is older than the configured MessageRetentionPeriod
	// divided by backlogDivisor.
	backlogDivisor = 10
	// backlogWait bounds the search of one queue or subscription for an old message.
	backlogWait = 15 * time.Second
	// shorteningsAtOnce is how many searches for old messages run concurrently.
	shorteningsAtOnce = 8
)

// needsGuard reports whether an attribute change must wait for a backlog check, because it shortens the
// MessageRetentionPeriod of a queue or subscription that is in use. A queue that gets dead letters or SNS messages is
// in use even if it was never loaded.
func (r *attempt) needsGuard(ctx context.Context, step map[string]string, stored *catalog.Queue) bool {
	_, sets := step[api.AttrRetention]
	shortens := sets && api.QueueInt(step, api.AttrRetention) < api.QueueInt(stored.Attributes, api.AttrRetention)
	return shortens && (!r.opts.Catalog.IsUntouched(ctx, stored) || r.broker.IsTarget(stored.Name))
}

func (r *attempt) postponeShortening(s periodChange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shortenings = append(r.shortenings, s)
}

// shortenRetentions applies the postponed reductions of MessageRetentionPeriod to the queues and
// subscriptions that have no backlog.
func (r *attempt) shortenRetentions(ctx context.Context) error {
	slices.SortFunc(r.shortenings, func(a, b periodChange) int { return strings.Compare(a.stored.Name, b.stored.Name) })

	jobs := make([]job, len(r.shortenings))
	for i, s := range r.shortenings {
		jobs[i] = job{s.stored.Name, func() error {
			if err := r.shorten(ctx, &s); err != nil {
				return fmt.Errorf("shortening the retention period of %s: %w", entry.Describe(s.stored.Name), err)
			}
			return nil
		}}
	}
	return r.runStage("shorter retention periods", min(r.atOnce, shorteningsAtOnce), jobs)
}

func (r *attempt) shorten(ctx context.Context, s *periodChange) error {
	if err := r.requireClock(ctx); err != nil {
		return err
	}

	name := s.stored.Name
	seconds := api.QueueInt(s.step, api.AttrRetention)

	searching, cancel := context.WithTimeout(ctx, backlogWait)
	defer cancel()
	err := r.checkNoBacklog(searching, &s.stored, time.Duration(seconds)*time.Second/backlogDivisor)
	_, hasBacklog := errors.AsType[*backlogError](err)

	var reason string
	switch {
	case err == nil:
		return r.applyDeclared(ctx, name, s.step, s.set)
	case hasBacklog:
		reason = err.Error()
	case hasEnded(ctx): // The search was cut short, so the caller must try again.
		return err
	default:
		reason = "the age of the oldest message is unknown: " + err.Error()
	}

	r.logOf(name).Warn("keeping the stored MessageRetentionPeriod, because the shorter declared one could expire a backlog",
		slog.Int64("stored", api.QueueInt(s.stored.Attributes, api.AttrRetention)), slog.Int64("declared", seconds),
		slog.String("reason", reason), slog.String("remedy", "to shorten it anyway, call "+setAction(name)))
	r.storeKeptDefault(ctx, s)
	return nil
}

// requireClock waits until the cluster's clock is measured. A gateway whose own clock is ahead would take a backlog for
// expired, and so miss it.
func (r *attempt) requireClock(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, backlogWait)
	defer cancel()

	measured, err := r.opts.Catalog.AwaitClock(ctx)
	if err == nil && !measured {
		return clock.ErrUnmeasured
	}
	return err
}

// backlogError reports a message that is old enough to count as a backlog.
type backlogError struct{ age time.Duration }

func (e *backlogError) Error() string {
	return fmt.Sprintf("a message is %s old", e.age.Round(time.Second))
}

// checkNoBacklog returns a *backlogError if q has a message that is older than limit, or may get one as a dead letter.
func (r *attempt) checkNoBacklog(ctx context.Context, q *catalog.Queue, limit time.Duration) error {
	// Check the source queues before q, so that a message that is dead-lettered in between is not missed.
	sources, searching := errgroup.WithContext(ctx)
	sources.SetLimit(shorteningsAtOnce)
	for _, source := range r.broker.AgedSources(q) {
		sources.Go(func() error {
			if err := r.checkAge(searching, &source, limit); err != nil {
				return fmt.Errorf("in the source queue %s: %w", source.Name, err)
			}
			return nil
		})
	}
	if err := sources.Wait(); err != nil {
		return err
	}

	return r.checkAge(ctx, q, limit)
}

func (r *attempt) checkAge(ctx context.Context, q *catalog.Queue, limit time.Duration) error {
	age, err := r.broker.AgeAbove(ctx, q, limit)
	if err == nil && age > 0 {
		return &backlogError{age}
	}
	return err
}

// storeKeptDefault sets MessageRetentionPeriod to its default explicitly, after a backlog has prevented applying a
// shorter value. Without the attribute, the gateway would not raise the retention of another application's topic, which
// may be shorter than either value. It stores nothing if the default would expire a message.
func (r *attempt) storeKeptDefault(ctx context.Context, s *periodChange) {
	if s.stored.OnOwnTopic() || r.storedEntry(s.stored.Name).Attributes[api.AttrRetention] != "" {
		return
	}

	searching, cancel := context.WithTimeout(ctx, backlogWait)
	defer cancel()
	if r.checkAge(searching, &s.stored, time.Duration(api.QueueInt(nil, api.AttrRetention))*time.Second) != nil {
		return
	}

	kept := map[string]string{api.AttrRetention: api.QueueValue(nil, api.AttrRetention)}
	if err := r.applyStep(ctx, s.stored.Name, kept, s.set); err != nil {
		r.logOf(s.stored.Name).Warn("cannot make the topic keep messages for the stored MessageRetentionPeriod", slog.Any("error", err))
	}
}

// hasEnded reports whether ctx is canceled or past its deadline. A call can fail at the deadline before ctx has an error.
func hasEnded(ctx context.Context) bool {
	deadline, bounded := ctx.Deadline()
	return ctx.Err() != nil || (bounded && time.Until(deadline) <= 0)
}

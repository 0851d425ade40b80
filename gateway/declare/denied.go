package declare

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// Applying a MessageRetentionPeriod from the configuration can require altering the topic. YDB denies that if the
// gateway's user may only read and write the topic. This file tracks and retries such changes, so that they do not
// block the rest of the configuration.

// ErrPeriodDenied means that all declarations are applied, except for an increase of MessageRetentionPeriod for which
// the gateway lacks a YDB permission. [Declarer.RetryDeniedPeriods] retries that change.
var ErrPeriodDenied = errors.New("a declared MessageRetentionPeriod is denied")

// periodChange is a configured change of the MessageRetentionPeriod of a queue or subscription that is left for later:
// it lowers the period, or YDB has denied it for lack of permission.
type periodChange struct {
	stored catalog.Queue // when the change was planned or denied
	step   map[string]string
	set    attributeSetter
}

// isLonger reports whether the denied MessageRetentionPeriod is longer than the stored one, so that messages can expire
// earlier than configured.
func (d *periodChange) isLonger() bool {
	return api.QueueInt(d.step, api.AttrRetention) > api.QueueInt(d.stored.Attributes, api.AttrRetention)
}

// isOutdated reports whether the queue or subscription was deleted, or its MessageRetentionPeriod changed, after
// YDB denied the change.
func (d *periodChange) isOutdated(now *catalog.Queue) bool {
	return now.Incarnation != d.stored.Incarnation || now.Attributes[api.AttrRetention] != d.stored.Attributes[api.AttrRetention]
}

// periodDenials holds the latest retention change that YDB denied for each queue or subscription.
type periodDenials struct {
	mu     sync.Mutex
	byName map[string]periodChange
}

// note records a denied retention change, and reports whether it differs from the one already recorded.
func (p *periodDenials) note(d periodChange) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.byName == nil {
		p.byName = map[string]periodChange{}
	}
	earlier, known := p.byName[d.stored.Name]
	p.byName[d.stored.Name] = d
	return !known || earlier.isOutdated(&d.stored) || !maps.Equal(earlier.step, d.step)
}

func (p *periodDenials) all() []periodChange {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.byName))
}

// unappliedPeriods returns the retention changes that YDB denied and that are still pending.
func (s *Declarer) unappliedPeriods() []periodChange {
	return slices.DeleteFunc(s.denials.all(), func(d periodChange) bool { return d.isOutdated(new(s.storedEntry(d.stored.Name))) })
}

// DeniedPeriods names the queues and subscriptions whose declared MessageRetentionPeriod was denied by YDB, and has
// not been applied since.
func (s *Declarer) DeniedPeriods() []string {
	var names []string
	for _, d := range s.unappliedPeriods() {
		names = append(names, entry.Describe(d.stored.Name))
	}
	slices.Sort(names)
	return names
}

// RetryDeniedPeriods retries the retention increases that caused an [ErrPeriodDenied], until all are applied or
// ctx ends. It repeats no other part of the declarations, and does not overwrite a MessageRetentionPeriod that
// a client has set meanwhile.
func (s *Declarer) RetryDeniedPeriods(ctx context.Context) {
	backoff := retry.Backoff{First: 2 * time.Second, Last: 30 * time.Second}
	r := &attempt{Declarer: s}

	for round, left := 0, true; left && backoff.Wait(ctx, round); round++ {
		left = false
		for _, d := range s.unappliedPeriods() {
			if !d.isLonger() {
				continue
			}

			err := r.applyStep(ctx, d.stored.Name, d.step, d.set)
			left = left || err != nil
			if err != nil && !lacksRight(err) && ctx.Err() == nil {
				r.logOf(d.stored.Name).Warn("cannot apply the declared MessageRetentionPeriod; retrying", slog.Any("error", err))
			}
		}
	}
}

// applyDeclared sets a group of configured attributes. If YDB denies a change of MessageRetentionPeriod, it returns
// nil, so that the remaining attributes are still set. A denied increase is reported later by postponedError.
func (r *attempt) applyDeclared(ctx context.Context, name string, step map[string]string, set attributeSetter) error {
	d := periodChange{stored: r.storedEntry(name), step: step, set: set}
	err := r.applyStep(ctx, name, step, set)
	if _, setsPeriod := step[api.AttrRetention]; !setsPeriod || !lacksRight(err) {
		return err
	}

	// The new MessageRetentionPeriod may have been stored despite the error. In that case YDB only denied lowering the
	// topic's retention.
	if d.isOutdated(new(r.storedEntry(name))) {
		r.logOf(name).Warn("cannot shorten the retention of a topic", slog.Any("error", err))
		return nil
	}

	if r.denials.note(d) {
		r.warnOfDenial(&d, err)
	}
	if d.isLonger() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.postponed = append(r.postponed, fmt.Errorf("%w for %s: %w", ErrPeriodDenied, entry.Describe(name), err))
	}
	return nil
}

// postponedError returns an ErrPeriodDenied if YDB denied an increase of MessageRetentionPeriod.
func (r *attempt) postponedError() error {
	r.mu.Lock()
	defer r.mu.Unlock()

	slices.SortFunc(r.postponed, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return errors.Join(r.postponed...)
}

// lacksRight reports whether err means that the gateway lacks a YDB permission on a topic or on a queue's journal.
func lacksRight(err error) bool {
	_, hidden := errors.AsType[*catalog.HiddenError](err)
	return hidden || ydb.Denied(err)
}

func (r *attempt) warnOfDenial(d *periodChange, cause error) {
	effect := "the stored period applies, and the next start tries again"
	if d.isLonger() {
		effect = "the stored period applies, and the gateway keeps trying"
	}

	r.logOf(d.stored.Name).Warn("the declared MessageRetentionPeriod is denied; grant the gateway the right that it lacks",
		slog.Int64("stored", api.QueueInt(d.stored.Attributes, api.AttrRetention)), slog.Int64("declared", api.QueueInt(d.step, api.AttrRetention)),
		slog.String("effect", effect), slog.Any("error", cause))
}

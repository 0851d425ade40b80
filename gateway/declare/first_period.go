package declare

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/catalog"
)

// A gateway in front of a cluster already serves requests while it applies its configuration. The first receive from an
// existing topic could then expire messages by the default MessageRetentionPeriod instead of the configured one. To
// prevent that, the request first applies the configured value itself.

// deniedPause is how long a queue's requests fail without another call to YDB, after YDB has denied setting the
// configured MessageRetentionPeriod.
const deniedPause = time.Second

// pendingPeriod is a MessageRetentionPeriod from Options.Queues that may not be applied yet.
type pendingPeriod struct {
	value          string
	exceedsDefault bool
	settled        atomic.Bool

	turn     *semaphore.Weighted // lets one request at a time apply the period, and guards the fields below
	denial   error
	deniedAt time.Time
}

// pendingPeriods returns the configured MessageRetentionPeriod values, by canonical queue name.
func pendingPeriods(all []Queue, policies *auth.Policies) map[string]*pendingPeriod {
	periods := map[string]*pendingPeriod{}
	for _, d := range all {
		if value := d.Attributes[api.AttrRetention]; value != "" {
			longer := api.QueueInt(d.Attributes, api.AttrRetention) > api.QueueInt(nil, api.AttrRetention)
			periods[policies.CanonicalName(d.Name)] = &pendingPeriod{value: value, exceedsDefault: longer, turn: semaphore.NewWeighted(1)}
		}
	}
	return periods
}

// ApplyFirstPeriod runs before a queue is loaded (broker.Options.BeforeOpening). If the queue is on an
// existing topic and was never loaded, it sets the configured MessageRetentionPeriod, so that no message expires by the
// default. chosen means that the configured period is stored, or would expire everything that the default does.
func (s *Declarer) ApplyFirstPeriod(ctx context.Context, q *catalog.Queue) (chosen bool, err error) {
	period := s.periods[q.Name]
	if period == nil {
		return false, nil
	}
	if !period.settled.Load() {
		if err := s.settlePeriod(ctx, q, period); err != nil {
			return false, err
		}
	}
	return !period.exceedsDefault || s.storedEntry(q.Name).Attributes[api.AttrRetention] != "", nil
}

func (s *Declarer) settlePeriod(ctx context.Context, q *catalog.Queue, period *pendingPeriod) error {
	if err := period.turn.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("%w: %w", catalog.ErrUnavailable, err)
	}
	defer period.turn.Release(1)

	if period.settled.Load() {
		return nil
	}
	if time.Since(period.deniedAt) < deniedPause {
		return period.denial
	}

	r := &attempt{Declarer: s}
	step := map[string]string{api.AttrRetention: period.value}
	takes, onlyFound := takesFirstPeriod(ctx, s.opts.Catalog, q)
	if takes && !r.needsGuard(step, q, onlyFound) {
		if err := r.applyDeclared(ctx, q.Name, step, r.queueSetter(q.Name)); err != nil {
			return err
		}
	}

	if err := r.postponedError(); err != nil {
		period.denial = err
		period.deniedAt = time.Now()
		return err
	}
	if hasEnded(ctx) { // takesFirstPeriod may have been cut short.
		return catalog.ErrUnavailable
	}
	period.settled.Store(true)
	return nil
}

// takesFirstPeriod reports whether q may never have been loaded, so that a configured MessageRetentionPeriod must be
// stored even if it is the default. onlyFound is the result of Catalog.OnlyFound.
func takesFirstPeriod(ctx context.Context, c *catalog.Catalog, q *catalog.Queue) (takes, onlyFound bool) {
	onlyFound, err := c.CheckOnlyFound(ctx, q)
	if onlyFound || err != nil {
		return true, onlyFound
	}

	neverLoaded, err := c.CheckNeverLoaded(ctx, q)
	return neverLoaded || err != nil, false
}

package gateway

import (
	"context"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
)

// A gateway in front of a cluster serves requests while it applies its declarations. A worker that is already polling
// could open a queue that was only found, and expire messages by the default MessageRetentionPeriod. Such a request
// therefore applies the declared period itself.

// pendingPeriod is a period of Options.Declarations.
type pendingPeriod struct {
	value   string
	turn    *semaphore.Weighted // lets one request at a time apply the period
	settled atomic.Bool
}

// pendingPeriods returns the declared periods by the canonical names of their queues.
func (s *Server) pendingPeriods() map[string]*pendingPeriod {
	periods := map[string]*pendingPeriod{}
	for _, d := range s.opts.Declarations {
		if value := d.Attributes[api.AttrRetention]; value != "" {
			periods[s.guard.policies.canonicalName(d.Name)] = &pendingPeriod{value: value, turn: semaphore.NewWeighted(1)}
		}
	}
	return periods
}

// withDeclaredPeriod returns a queue that a request may open. It applies the first period if the start has yet to.
func (s *Server) withDeclaredPeriod(ctx context.Context, q *broker.Queue) (*broker.Queue, error) {
	period := s.periods[q.Name]
	if period == nil || q.Attributes[api.AttrRetention] != "" {
		return q, nil
	}

	if !period.settled.Load() {
		if err := s.settlePeriod(ctx, q, period); err != nil {
			return nil, err
		}
	}
	return s.broker.Lookup(ctx, q.Name)
}

func (s *Server) settlePeriod(ctx context.Context, q *broker.Queue, period *pendingPeriod) error {
	if err := period.turn.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("%w: %w", catalog.ErrUnavailable, err)
	}
	defer period.turn.Release(1)

	if period.settled.Load() {
		return nil
	}

	r := &declarer{Server: s}
	step := map[string]string{api.AttrRetention: period.value}
	onlyFound, err := s.opts.Catalog.CheckOnlyFound(ctx, &q.Queue)
	mayBeOnlyFound := onlyFound || err != nil
	if mayBeOnlyFound && !r.needsGuard(step, &q.Queue, onlyFound) {
		if err := r.applyStep(ctx, q.Name, step, r.queueSetter(q.Name)); err != nil {
			return err
		}
	}

	if hasEnded(ctx) { // CheckOnlyFound may not have got its time.
		return catalog.ErrUnavailable
	}
	period.settled.Store(true)
	return nil
}

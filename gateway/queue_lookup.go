package gateway

import (
	"context"
	"errors"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
)

// usedQueue is like queue, but creates a missing queue if AutoCreateQueues is set and the caller
// may create it.
func (s *Server) usedQueue(ctx context.Context, c *call, queueURL string) (*broker.Queue, error) {
	q, err := s.queue(ctx, c, queueURL)
	if err == nil || !s.opts.AutoCreateQueues || !errors.Is(err, catalog.ErrNotFound) {
		return q, err
	}
	name, err := s.queueName(ctx, c, queueURL)
	if err != nil {
		return nil, err
	}
	return s.autoCreate(ctx, c, name)
}

// autoCreate creates a queue with default attributes. It returns catalog.ErrNotFound if the name
// is not valid for a new queue, or if the caller may not create it.
func (s *Server) autoCreate(ctx context.Context, c *call, name string) (*broker.Queue, error) {
	r := (&Declaration{Name: name}).request()
	if _, err := checkNew(&r, api.IsFIFOName(name)); err != nil || s.guard.authorize(c, "CreateQueue", name) != nil {
		return nil, catalog.ErrNotFound
	}
	wait := s.opts.Tracer.StartWait(ctx)
	_, err := s.createQueue(ctx, c, &r)
	wait.End("catalog", "change", err)
	if err != nil {
		return nil, err
	}
	s.auditAutoCreate(c, name)
	return s.broker.Lookup(ctx, name)
}

// queue returns the queue a request is for.
func (s *Server) queue(ctx context.Context, c *call, queueURL string) (*broker.Queue, error) {
	name, err := s.queueName(ctx, c, queueURL)
	if err != nil {
		return nil, err
	}
	if err := s.mayUse(c, name); err != nil {
		return nil, err
	}
	wait := s.opts.Tracer.StartWait(ctx)
	q, err := s.broker.Lookup(ctx, name)
	endLookup(wait, err)
	if err != nil {
		if errors.Is(err, catalog.ErrUnavailable) && s.opts.Catalog.Has(name) {
			c.event.queue = name // it exists, but cannot be served
		}
		return nil, err
	}
	c.event.queue = q.Name
	return q, nil
}

// recheckQueue rechecks the queue of a request that found its topic or consumer missing.
func (s *Server) recheckQueue(c *call, err error) error {
	if c.event.queue == "" || !broker.IsGone(err) {
		return err
	}
	return s.broker.Recheck(s.deadlines[0].context(), c.event.queue, err)
}

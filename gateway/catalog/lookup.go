package catalog

import (
	"context"
	"errors"
	"fmt"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/keylock"
	"sqsgate/gateway/catalog/internal/replica"
	snsentry "sqsgate/internal/sns/entry"
)

// resolver finds the entry for a name, and has the creator complete or adopt it if necessary.
type resolver struct {
	log     *replica.Log
	names   replica.Names
	keys    *keylock.Mutex
	creator *creator
}

// resolve returns the fully created entry of a queue, an SNS topic or a subscription. It prefers the entry in memory,
// which may lack a recent change through another gateway.
//
// It looks for a queue in memory, then in the unread part of the catalog log, and then on the server. It completes an
// unfinished creation, and adopts an existing topic.
func (r *resolver) resolve(ctx context.Context, name string) (replica.Entry, error) {
	// Fast path: every request calls this, and most use the canonical name.
	if r.log.IsAdmitted() {
		if e, ok := r.log.Entry(name); ok && e.Bound {
			return e, nil
		}
	}

	if snsentry.Is(name) {
		return r.resolveSNS(ctx, name)
	}

	name, topic, consumer, err := r.names.Parse(name)
	if err != nil {
		return replica.Entry{}, err
	}
	if err := r.log.Await(ctx); err != nil {
		return replica.Entry{}, err
	}
	if e, ok := r.log.Entry(name); ok && e.Bound {
		return e, nil
	}

	// Read the rest of the catalog log, because another gateway may have just created or recreated the queue.
	if err := r.log.SharedCatchUp(ctx); err != nil {
		return replica.Entry{}, fmt.Errorf("getting queue %s: %w", name, err)
	}

	// A concurrent lookup may complete the queue while this one waits for the lock.
	unlock, err := r.keys.Lock(ctx, name)
	if err != nil {
		return replica.Entry{}, unavailable(err)
	}
	defer unlock()
	e, ok := r.log.Entry(name)
	if ok && e.Bound {
		return e, nil
	}

	if !ok {
		e, err = r.creator.adopt(ctx, name, topic, consumer)
	}
	if errors.Is(err, ErrOnlyConsumer) { // Another gateway may have just recorded the queue, and then added that consumer.
		if err := r.log.SharedCatchUp(ctx); err != nil {
			return replica.Entry{}, fmt.Errorf("getting queue %s: %w", name, err)
		}
		if e, ok = r.log.Entry(name); ok && e.Bound {
			return e, nil
		}
	}

	if ok {
		// The queue is in the catalog log, but its creation is unfinished, so complete it here.
		if e, err = r.creator.provision(ctx, e); errors.Is(err, ErrDatabaseLimit) {
			err = ErrNotFound // it was rolled back
		}
	}
	if err != nil {
		return replica.Entry{}, fmt.Errorf("getting queue %s: %w", name, err)
	}
	return e, nil
}

// catchUpAndResolve reads the catalog log to its end, and then resolves the name. Changes that identify a queue only by
// name call it first, so that they do not apply to an earlier, deleted queue of that name.
func (r *resolver) catchUpAndResolve(ctx context.Context, name string) (replica.Entry, error) {
	if err := r.log.CatchUp(ctx); err != nil {
		return replica.Entry{}, err
	}
	return r.resolve(ctx, name)
}

// AddsConsumers reports Options.AutoCreateConsumer. Get does not know the client, so its caller adds a missing consumer
// with Create, after checking the client's permissions.
func (c *Catalog) AddsConsumers() bool { return c.opts.AutoCreateConsumer }

// getOrAddConsumer is like Get, but obeys Options.AutoCreateConsumer for any caller.
func (c *Catalog) getOrAddConsumer(ctx context.Context, name string) (Queue, error) {
	q, err := c.Get(ctx, name)
	if !c.AddsConsumers() || snsentry.Is(name) || !errors.Is(err, ErrNotFound) || errors.Is(err, ErrOnlyConsumer) {
		return q, err
	}

	needsTopic := func(joins bool) error {
		if !joins {
			return ErrNotFound
		}
		return nil
	}
	q, _, err = c.Create(ctx, CreateRequest{Name: name, FIFO: api.DefaultsToFIFO(name), Check: needsTopic})
	return q, err
}

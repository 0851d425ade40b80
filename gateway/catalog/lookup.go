package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/keylock"
	"sqsgate/gateway/catalog/internal/replica"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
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

// HasStandard reports whether the name is that of a standard queue, which may be orphaned.
func (c *Catalog) HasStandard(ctx context.Context, name string) (bool, error) {
	if err := c.log.SharedCatchUp(ctx); err != nil {
		return false, err
	}
	if q, found := c.Cached(name); found {
		return !q.FIFO, nil
	}

	orphan, err := c.findRestorable(ctx, name)
	if errors.Is(err, ErrNotFound) {
		return false, nil
	}
	return err == nil && !orphan.FIFO, err
}

// IsOnlyConsumer reports whether Get would return ErrOnlyConsumer. Unlike Get, it changes nothing, and does not read the
// rest of the log.
func (c *Catalog) IsOnlyConsumer(ctx context.Context, name string) (bool, error) {
	name, topic, consumer, err := c.names.Parse(name)
	if err != nil || consumer == c.names.Consumer || c.log.Has(name) {
		return false, err
	}

	t, err := c.server.Describe(ctx, topic)
	_, restorable := c.log.Restorable(name, t)
	return ydb.ConsumerOf(t, consumer) != nil && !restorable, err
}

// findRestorable returns the orphaned queue of this name that would return with its consumer, or ErrNotFound.
func (c *Catalog) findRestorable(ctx context.Context, name string) (replica.Orphan, error) {
	name, topic, _, err := c.names.Parse(name)
	if err != nil {
		return replica.Orphan{}, err
	}
	if !slices.ContainsFunc(c.log.Orphans(), func(o replica.Orphan) bool { return o.Name == name }) {
		return replica.Orphan{}, ErrNotFound
	}

	t, err := c.server.Describe(ctx, topic)
	if err != nil {
		return replica.Orphan{}, asUnavailable(err)
	}
	orphan, found := c.log.Restorable(name, t)
	if !found {
		return replica.Orphan{}, ErrNotFound
	}
	return orphan, nil
}

// getOrAddConsumer is like Get, but with Options.AutoCreateConsumer, it restores a queue whose consumer another
// application has dropped. It never creates a queue, which may have been deleted, but can return ErrOnDemand.
func (c *Catalog) getOrAddConsumer(ctx context.Context, name string) (Queue, error) {
	q, err := c.Get(ctx, name)
	if !c.AddsConsumers() || snsentry.Is(name) || !errors.Is(err, ErrNotFound) || errors.Is(err, ErrOnlyConsumer) {
		return q, err
	}

	orphan, err := c.findRestorable(ctx, name)
	if errors.Is(err, ErrNotFound) {
		return Queue{}, c.explainMissing(ctx, name)
	}
	if err != nil {
		return Queue{}, err
	}
	stillOrphaned := func(bool) error { // A client may have restored and deleted the queue meanwhile.
		_, err := c.findRestorable(ctx, name)
		return err
	}
	q, _, err = c.Create(ctx, CreateRequest{Name: name, FIFO: orphan.FIFO, Check: stillOrphaned})
	return q, err
}

// ErrOnDemand is the ErrNotFound of SNS.Target for a writable queue that Options.AutoCreateConsumer lets any request create.
var ErrOnDemand = fmt.Errorf("%w: no request has created it yet", ErrNotFound)

// explainMissing returns ErrOnDemand or ErrNotFound for a missing queue, under Options.AutoCreateConsumer.
func (c *Catalog) explainMissing(ctx context.Context, name string) error {
	_, topic, _, err := c.names.Parse(name)
	if err != nil {
		return err
	}

	t, err := c.server.Describe(ctx, topic)
	switch {
	case err != nil:
		return asUnavailable(err)
	case t == nil || api.IsReceiveOnlyName(name):
		return ErrNotFound
	}
	return ErrOnDemand
}

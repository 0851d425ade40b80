package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// resolve returns the bound entry of a queue, an SNS topic or a subscription. It prefers the entry in memory, which
// may lack a recent change through another gateway. It obeys RestrictLookups.
func (c *Catalog) resolve(ctx context.Context, name string) (entry, error) {
	return c.resolveOrAddConsumer(ctx, name, !c.restricted.Load())
}

// resolveOrAddConsumer looks for a bound entry in memory, then in the rest of the log, and then on the server. It
// completes an unbound entry, and adopts a topic that has the consumer. It adds a missing consumer only if both
// mayAddConsumer and Options.AutoCreateConsumer are set.
func (c *Catalog) resolveOrAddConsumer(ctx context.Context, name string, mayAddConsumer bool) (entry, error) {
	// Fast path: every request calls this, and most use the canonical name.
	if c.hasReadLog() {
		if e, ok := c.inMemory(name); ok && e.bound {
			return e, nil
		}
	}

	if snsentry.Is(name) {
		return c.resolveSNS(ctx, name)
	}

	name, topic, consumer, err := c.names.parse(name)
	if err != nil {
		return entry{}, err
	}
	if err := c.await(ctx); err != nil {
		return entry{}, err
	}
	if e, ok := c.inMemory(name); ok && e.bound {
		return e, nil
	}

	// The state in memory may concern an earlier queue of this name, and only the log can show a later one.
	if err := c.sharedCatchUp(ctx); err != nil {
		return entry{}, fmt.Errorf("getting queue %s: %w", name, err)
	}

	// A concurrent lookup may complete the queue while this one waits for the lock.
	unlock, err := c.keys.Lock(ctx, name)
	if err != nil {
		return entry{}, unavailable(err)
	}
	defer unlock()
	e, ok := c.inMemory(name)
	if ok && e.bound {
		return e, nil
	}

	if ok {
		// The gateway that created it has not finished.
		if e, err = c.provision(ctx, e); errors.Is(err, ErrDatabaseLimit) {
			err = ErrNotFound // it was rolled back
		}
	} else {
		if mayAddConsumer {
			err = c.autoCreateConsumer(ctx, name, topic, consumer)
		}
		if err == nil {
			e, err = c.adopt(ctx, name, topic, consumer)
		}
	}
	if err != nil {
		return entry{}, fmt.Errorf("getting queue %s: %w", name, err)
	}
	return e, nil
}

// catchUpAndResolve reads the log to its end, and returns the bound entry that has the name then. A change that
// names no incarnation starts with it, so that it does not apply to an earlier queue of that name.
func (c *Catalog) catchUpAndResolve(ctx context.Context, name string) (entry, error) {
	if err := c.catchUp(ctx); err != nil {
		return entry{}, err
	}
	return c.resolve(ctx, name)
}

// confirmIncarnation reads the log to its end, and returns the current state of e. It returns ErrNotFound if that
// incarnation has left the catalog, even if another has its name.
func (c *Catalog) confirmIncarnation(ctx context.Context, e entry) (entry, error) {
	if err := c.catchUp(ctx); err != nil {
		return entry{}, err
	}
	if now, ok := c.inMemory(e.Name); ok && now.Incarnation == e.Incarnation {
		return now, nil
	}
	return entry{}, ErrNotFound
}

// inMemory returns the entry with this canonical name, as far as this gateway has read the log. It does no I/O,
// and the entry may be unbound.
func (c *Catalog) inMemory(name string) (entry, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	e, ok := c.state.queues[name]
	return e, ok
}

// deleting returns the deleted entry with this canonical name, if its deletion is not complete.
func (c *Catalog) deleting(name string) (entry, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	e, ok := c.state.deleting[name]
	return e, ok
}

// RestrictLookups keeps Get from adding consumers, or permits that again. Get does not know for whom it
// acts, so a program that authorizes its callers restricts it, and adds consumers with Create.
func (c *Catalog) RestrictLookups(restrict bool) { c.restricted.Store(restrict) }

// DefersConsumers reports whether Get would add consumers if it were not restricted.
func (c *Catalog) DefersConsumers() bool { return c.opts.AutoCreateConsumer && c.restricted.Load() }

// autoCreateConsumer adds the consumer to an existing topic if Options.AutoCreateConsumer is set.
// It succeeds if the topic does not exist.
func (c *Catalog) autoCreateConsumer(ctx context.Context, name, topic, consumer string) error {
	if _, deleting := c.deleting(name); deleting || !c.opts.AutoCreateConsumer {
		return nil
	}
	t, err := c.server.Describe(ctx, topic)
	if err != nil || t == nil || ydb.ConsumerOf(t, consumer) != nil {
		return err
	}
	n, err := c.needOf(&entry{Queue: Queue{Consumer: consumer}})
	if err != nil {
		return err
	}
	_, err = c.addConsumer(ctx, topic, n)
	switch {
	case ydb.Missing(err):
		return nil // the topic was dropped
	case rejected(err):
		return rejection(err)
	case err == nil:
		c.logger.LogAttrs(ctx, slog.LevelInfo, "consumer created", slog.String("topic", topic), slog.String("consumer", consumer))
	}
	return err
}

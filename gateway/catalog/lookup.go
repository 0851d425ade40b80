package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// resolve returns the fully created entry of a queue, an SNS topic or a subscription. It prefers the entry in memory,
// which may lack a recent change through another gateway. It obeys RestrictLookups.
func (c *Catalog) resolve(ctx context.Context, name string) (entry, error) {
	return c.resolveOrAddConsumer(ctx, name, !c.restricted.Load())
}

// resolveOrAddConsumer looks for a queue in memory, then in the unread part of the catalog log, and then on the server.
// It completes an unfinished creation, and records an existing topic that has the consumer as a queue. It adds a
// missing consumer only if both mayAddConsumer and Options.AutoCreateConsumer are set.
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

	// Read the rest of the catalog log, because another gateway may have just created or recreated the queue.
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
		// The queue is in the catalog log, but its creation is unfinished, so complete it here.
		if e, err = c.provision(ctx, e); errors.Is(err, ErrDatabaseLimit) {
			err = ErrNotFound // it was rolled back
		}
	} else {
		e, err = c.discover(ctx, name, topic, consumer, mayAddConsumer)
	}
	if err != nil {
		return entry{}, fmt.Errorf("getting queue %s: %w", name, err)
	}
	return e, nil
}

// discover records an existing topic as a queue. With mayAddConsumer, it first calls autoCreateConsumer.
func (c *Catalog) discover(ctx context.Context, name, topic, consumer string, mayAddConsumer bool) (e entry, err error) {
	added := false
	if mayAddConsumer {
		if added, err = c.autoCreateConsumer(ctx, name, topic, consumer); err != nil {
			return entry{}, err
		}
	}

	e, err = c.adopt(ctx, name, topic, consumer)
	if err != nil || !added || !c.hasNamedConsumer(&e.Queue) {
		return e, err
	}

	// The journal shows that the consumer is sqsgate's own, so that DeleteQueue removes it.
	if err := c.createJournal(ctx, e); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot create the journal of a new queue; it will be created when the queue is loaded",
			slog.String("queue", e.Name), slog.Any("error", err))
	}
	return e, nil
}

// catchUpAndResolve reads the catalog log to its end, and then resolves the name. Changes that identify a queue only by
// name call it first, so that they do not apply to an earlier, deleted queue of that name.
func (c *Catalog) catchUpAndResolve(ctx context.Context, name string) (entry, error) {
	if err := c.catchUp(ctx); err != nil {
		return entry{}, err
	}
	return c.resolve(ctx, name)
}

// confirmIncarnation reads the log to its end, and returns the current state of e. It returns ErrNotFound if e is no
// longer in the catalog, even if a new queue has the same name.
func (c *Catalog) confirmIncarnation(ctx context.Context, e entry) (entry, error) {
	if err := c.catchUp(ctx); err != nil {
		return entry{}, err
	}
	if now, ok := c.inMemory(e.Name); ok && now.Incarnation == e.Incarnation {
		return now, nil
	}
	return entry{}, ErrNotFound
}

// inMemory returns the entry with this canonical name, as far as this gateway has read the catalog log. It does no I/O,
// and the entry's creation may be incomplete.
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

// RestrictLookups keeps Get from adding consumers, or permits that again. Get does not know the client, so a server
// that checks permissions turns this on, and adds consumers with Create instead.
func (c *Catalog) RestrictLookups(restrict bool) { c.restricted.Store(restrict) }

// DefersConsumers reports whether missing consumers should be added automatically, but RestrictLookups keeps Get from
// doing so. The caller then adds them with Create, after checking the client's permissions.
func (c *Catalog) DefersConsumers() bool { return c.opts.AutoCreateConsumer && c.restricted.Load() }

// autoCreateConsumer adds the consumer to an existing topic if Options.AutoCreateConsumer is set.
// It succeeds if the topic does not exist.
func (c *Catalog) autoCreateConsumer(ctx context.Context, name, topic, consumer string) (added bool, err error) {
	if _, deleting := c.deleting(name); deleting || !c.opts.AutoCreateConsumer {
		return false, nil
	}
	t, err := c.server.Describe(ctx, topic)
	if err != nil || t == nil || ydb.ConsumerOf(t, consumer) != nil {
		return false, err
	}
	n, err := c.needOf(&entry{Queue: Queue{Consumer: consumer}})
	if err != nil {
		return false, err
	}
	_, err = c.addConsumer(ctx, topic, n)
	switch {
	case ydb.Missing(err):
		return false, nil // the topic was dropped
	case rejected(err):
		return false, rejection(err)
	case err == nil:
		c.logger.LogAttrs(ctx, slog.LevelInfo, "consumer created", slog.String("topic", topic), slog.String("consumer", consumer))
	}
	return err == nil, err
}

package catalog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"sqsgate/gateway/catalog/internal/keylock"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/gateway/catalog/internal/scheme"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// resolver finds the entry for a name, and has the creator complete or adopt it if necessary.
type resolver struct {
	log       *replica.Log
	server    *scheme.Client
	names     replica.Names
	keys      *keylock.Mutex
	ownership *ownership
	retainer  *retainer
	creator   *creator
	logger    *slog.Logger

	addsConsumers bool // Options.AutoCreateConsumer

	restricted atomic.Bool // see Catalog.RestrictLookups
}

// resolve returns the fully created entry of a queue, an SNS topic or a subscription. It prefers the entry in memory,
// which may lack a recent change through another gateway. It obeys RestrictLookups.
func (r *resolver) resolve(ctx context.Context, name string) (replica.Entry, error) {
	return r.resolveOrAddConsumer(ctx, name, !r.restricted.Load())
}

// resolveOrAddConsumer looks for a queue in memory, then in the unread part of the catalog log, and then on the server.
// It completes an unfinished creation, and records an existing topic that has the consumer as a queue. It adds a
// missing consumer only if both mayAddConsumer and Options.AutoCreateConsumer are set.
func (r *resolver) resolveOrAddConsumer(ctx context.Context, name string, mayAddConsumer bool) (replica.Entry, error) {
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

	if ok {
		// The queue is in the catalog log, but its creation is unfinished, so complete it here.
		if e, err = r.creator.provision(ctx, e); errors.Is(err, ErrDatabaseLimit) {
			err = ErrNotFound // it was rolled back
		}
	} else {
		e, err = r.discover(ctx, name, topic, consumer, mayAddConsumer)
	}
	if err != nil {
		return replica.Entry{}, fmt.Errorf("getting queue %s: %w", name, err)
	}
	return e, nil
}

// discover records an existing topic as a queue. With mayAddConsumer, it first calls autoCreateConsumer.
func (r *resolver) discover(ctx context.Context, name, topic, consumer string, mayAddConsumer bool) (e replica.Entry, err error) {
	added := false
	if mayAddConsumer {
		if added, err = r.autoCreateConsumer(ctx, name, topic, consumer); err != nil {
			return replica.Entry{}, err
		}
	}

	e, err = r.creator.adopt(ctx, name, topic, consumer)
	if err != nil || !added || !r.ownership.hasNamedConsumer(&e.Queue) {
		return e, err
	}

	// The journal shows that the consumer is sqsgate's own, so that DeleteQueue removes it.
	if err := r.creator.createJournal(ctx, e); err != nil {
		r.logger.LogAttrs(ctx, slog.LevelWarn, "cannot create the journal of a new queue; it will be created when the queue is loaded",
			slog.String("queue", e.Name), slog.Any("error", err))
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

// RestrictLookups keeps Get from adding consumers, or permits that again. Get does not know the client, so a server
// that checks permissions turns this on, and adds consumers with Create instead.
func (c *Catalog) RestrictLookups(restrict bool) { c.resolver.restricted.Store(restrict) }

// DefersConsumers reports whether missing consumers should be added automatically, but RestrictLookups keeps Get from
// doing so. The caller then adds them with Create, after checking the client's permissions.
func (c *Catalog) DefersConsumers() bool {
	return c.opts.AutoCreateConsumer && c.resolver.restricted.Load()
}

// autoCreateConsumer adds the consumer to an existing topic if Options.AutoCreateConsumer is set.
// It succeeds if the topic does not exist.
func (r *resolver) autoCreateConsumer(ctx context.Context, name, topic, consumer string) (added bool, err error) {
	if _, deleting := r.log.Deleting(name); deleting || !r.addsConsumers {
		return false, nil
	}
	t, err := r.server.Describe(ctx, topic)
	if err != nil || t == nil || ydb.ConsumerOf(t, consumer) != nil {
		return false, err
	}
	n, err := r.retainer.needOf(&replica.Entry{Consumer: consumer})
	if err != nil {
		return false, err
	}
	_, err = r.creator.addConsumer(ctx, topic, n)
	switch {
	case ydb.Missing(err):
		return false, nil // the topic was dropped
	case rejected(err):
		return false, rejection(err)
	case err == nil:
		r.logger.LogAttrs(ctx, slog.LevelInfo, "consumer created", slog.String("topic", topic), slog.String("consumer", consumer))
	}
	return err == nil, err
}

package catalog

import (
	"context"
	"errors"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// clearWorkers is how many deletions Clear runs at a time. Concurrent deletions share disk syncs.
const clearWorkers = 32

// Clear deletes every SNS topic and queue, with their subscriptions and tasks. It then drops all other topics under the
// queue root, because a later queue would find their messages. These drops are not coordinated through the catalog log,
// so Clear is only for a database without other gateways. It can be retried after an error.
func (c *Catalog) Clear(ctx context.Context) error {
	if err := c.log.CatchUp(ctx); err != nil {
		return err
	}
	var entries []replica.Entry
	c.Visit(func(all map[string]replica.Entry) { entries = slices.Collect(maps.Values(all)) })
	// The SNS topics go first, so that nothing is delivered to a missing queue.
	for _, selected := range []func(*replica.Entry) bool{(*replica.Entry).IsSNSTopic, func(e *replica.Entry) bool { return e.SNS == nil }} {
		var deletions errgroup.Group
		deletions.SetLimit(clearWorkers)
		for i := range entries {
			if e := &entries[i]; selected(e) {
				deletions.Go(func() error {
					if _, err := c.deleter.delete(ctx, *e, nil); !errors.Is(err, ErrNotFound) {
						return err
					}
					return nil
				})
			}
		}
		if err := deletions.Wait(); err != nil {
			return err
		}
	}
	found := (&scanner{server: c.server, names: c.names, pace: rate.NewLimiter(rate.Inf, 0)}).listRoot(ctx)
	if err := errors.Join(found.failed...); err != nil {
		return err
	}
	for topic, id := range found.topics {
		if len(c.EntriesOn(topic)) > 0 {
			continue // A client has just created a queue.
		}
		if err := ydb.Repeat(ctx, func() error { return ydb.DropTopic(ctx, c.opts.Topics, topic, id) }); err != nil {
			return asUnavailable(err)
		}
	}
	return nil
}

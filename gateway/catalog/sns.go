package catalog

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	snsentry "sqsgate/internal/sns/entry"
)

// deletesAtOnce is how many subscriptions of a deleted SNS topic are cleaned up concurrently.
const deletesAtOnce = 8

// SNS gives access to the entries of SNS topics and subscriptions, which the Catalog's own lookups
// and lists omit. Their names are those of package internal/sns/entry. Catalog.Update and
// Catalog.SetTags accept them too. It exists for the server's own use.
type SNS struct{ c *Catalog }

// SNS returns the entries of SNS topics and subscriptions.
func (c *Catalog) SNS() SNS { return SNS{c} }

// Watch sets the function that takes the place of Options.OnChange for SNS topics and subscriptions. It is also called
// when the conversion stage of a subscription changes. Watch returns a context that ends with Catalog.Run.
func (s SNS) Watch(changed func(q Queue, deleted bool)) context.Context {
	s.c.snsChanged.Store(&changed)
	return s.c.running
}

// CatchUp waits until every change that any gateway has acknowledged is applied. Concurrent
// callers share one request to the server.
func (s SNS) CatchUp(ctx context.Context) error { return s.c.sharedCatchUp(ctx) }

// Target returns the queue that a subscription delivers to, with the errors of Catalog.Get. It may add a missing
// consumer despite RestrictLookups, because the subscriber was authorized to create the queue, and an SNS message for a
// missing queue is lost.
func (s SNS) Target(ctx context.Context, name string) (Queue, error) {
	if snsentry.Is(name) {
		return Queue{}, ErrNotFound
	}
	e, err := s.c.resolveOrAddConsumer(ctx, name, true)
	return e.Queue, err
}

// Get returns an entry. It asks the server only if the entry is unknown or incomplete.
func (s SNS) Get(ctx context.Context, name string) (Queue, error) {
	e, err := s.c.resolve(ctx, name)
	return e.Queue, err
}

// resolveSNS reads the catalog log to its end, and returns an SNS entry. It completes an unfinished creation.
func (c *Catalog) resolveSNS(ctx context.Context, name string) (entry, error) {
	if err := c.catchUp(ctx); err != nil {
		return entry{}, err
	}
	switch e, ok := c.inMemory(name); {
	case !ok:
		return entry{}, ErrNotFound
	case e.bound:
		return e, nil
	default: // the gateway that is creating the entry has not finished
		return c.provision(ctx, e)
	}
}

// Look returns a fully created SNS topic or subscription from memory. For a subscription, start holds its first offset
// in each partition, and must not be modified.
func (s SNS) Look(name string) (q Queue, start map[int64]int64, ok bool) {
	e, ok := s.c.inMemory(name)
	if !ok || !e.bound || e.sns == nil {
		return Queue{}, nil, false
	}
	return e.Queue, e.sns.Start, true
}

// Delivery returns a fully created subscription from memory, with its start offsets and conversion stage.
func (s SNS) Delivery(name string) (q Queue, d snsentry.Delivery, ok bool) {
	e, ok := s.c.inMemory(name)
	if !ok || !e.bound || !e.isSubscription() {
		return Queue{}, snsentry.Delivery{}, false
	}
	return e.Queue, e.sns.delivery(), true
}

// Subscriptions iterates, in order, over the fully created subscriptions whose names have the prefix. Unlike List it
// allocates nothing for them. It holds the catalog's lock, so the loop must not call the Catalog.
func (s SNS) Subscriptions(prefix string) iter.Seq2[Queue, snsentry.Delivery] {
	return func(yield func(Queue, snsentry.Delivery) bool) {
		s.c.mu.RLock()
		defer s.c.mu.RUnlock()
		names := s.c.state.sns
		first, _ := slices.BinarySearch(names, prefix)
		for _, name := range names[first:] {
			if !strings.HasPrefix(name, prefix) {
				return
			}
			e := s.c.state.queues[name]
			if e.bound && e.isSubscription() && !yield(e.Queue, e.sns.delivery()) {
				return
			}
		}
	}
}

// List returns the fully created SNS topics and subscriptions whose names have the prefix and sort after the given
// name, in order and up to limit.
func (s SNS) List(prefix, after string, limit int) []Queue {
	s.c.mu.RLock()
	defer s.c.mu.RUnlock()
	var list []Queue
	for len(list) < limit {
		names := listSorted(s.c.state.sns, prefix, after, limit-len(list))
		if len(names) == 0 {
			break
		}
		for _, after = range names {
			if e := s.c.state.queues[after]; e.bound {
				list = append(list, e.Queue)
			}
		}
	}
	return list
}

// Check verifies on the server that the entry's topic and consumer still exist, like Catalog.Check.
func (s SNS) Check(ctx context.Context, name string) error {
	e, err := s.c.resolve(ctx, name)
	if err != nil {
		return err
	}
	alive, err := s.c.verify(ctx, e)
	if err == nil && !alive {
		err = ErrNotFound
	}
	return err
}

// DeleteIncarnation deletes the subscription q. It returns ErrNotFound if q has been deleted, even if another
// subscription has its name.
func (s SNS) DeleteIncarnation(ctx context.Context, q Queue) error {
	e, err := s.c.confirmIncarnation(ctx, entry{Queue: q})
	if err == nil {
		_, err = s.c.delete(ctx, e)
	}
	return err
}

// Delete deletes an SNS topic or subscription, with the errors of Catalog.Delete. The record that deletes a topic
// deletes its subscriptions too. If ctx ends early, the periodic scan removes their remaining consumers and journals.
func (s SNS) Delete(ctx context.Context, name string) error {
	c := s.c
	if _, err := c.Delete(ctx, name); err != nil {
		return err
	}
	topic, queue := snsentry.Split(name)
	if queue != "" {
		return nil
	}
	c.mu.RLock()
	deleting := slices.Collect(maps.Values(c.state.deleting))
	c.mu.RUnlock()
	var cleanup errgroup.Group
	cleanup.SetLimit(deletesAtOnce)
	for i := range deleting {
		if strings.HasPrefix(deleting[i].Name, snsentry.SubscriptionsOf(topic)) {
			cleanup.Go(func() error { return c.finishDelete(ctx, deleting[i], false) })
		}
	}
	if err := cleanup.Wait(); err != nil {
		c.logger.LogAttrs(ctx, slog.LevelWarn, "cannot remove the subscriptions of a deleted SNS topic; will retry",
			slog.String("sns_topic", topic), slog.Any("error", err))
	}
	return nil
}

// errNoTopic is the error for an entry that needs an existing topic and does not find it.
func errNoTopic(topic string) error {
	return fmt.Errorf("%w: the YDB topic %s does not exist", ErrRejected, topic)
}

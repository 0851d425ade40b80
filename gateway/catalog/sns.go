package catalog

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/catalog/internal/keylock"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/clock"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// deletesAtOnce is how many subscriptions of a deleted SNS topic are cleaned up concurrently.
const deletesAtOnce = 8

// SNS gives access to the entries of SNS topics and subscriptions, which the Catalog's own lookups
// and lists omit. Their names are those of package internal/sns/entry. Catalog.Update and
// Catalog.SetTags accept them too.
type SNS struct {
	log      *replica.Log
	server   *scheme.Client
	names    replica.Names
	keys     *keylock.Mutex
	quota    *quota
	retainer *retainer
	deleter  *deleter
	verifier *verifier
	creator  *creator
	resolver *resolver
	clock    *clock.Clock
	logger   *slog.Logger

	topicRetention time.Duration // Options.TopicRetention

	target func(ctx context.Context, name string) (Queue, error) // Catalog.getOrAddConsumer

	running context.Context // ends when Catalog.Run returns
}

// SNS returns the entries of SNS topics and subscriptions.
func (c *Catalog) SNS() SNS { return c.sns }

// Lifetime returns a context that ends with Catalog.Run.
func (s SNS) Lifetime() context.Context { return s.running }

// CatchUp waits until every change that any gateway has acknowledged is applied. Concurrent
// callers share one request to the server.
func (s SNS) CatchUp(ctx context.Context) error { return s.log.SharedCatchUp(ctx) }

// Target returns the queue that a subscription delivers to, with the errors of Catalog.Get. It may add the
// consumer of an orphaned queue again, because an SNS message for a missing queue is lost.
func (s SNS) Target(ctx context.Context, name string) (Queue, error) { return s.target(ctx, name) }

// Get returns an entry. It asks the server only if the entry is unknown or incomplete.
func (s SNS) Get(ctx context.Context, name string) (Queue, error) {
	e, err := s.resolver.resolve(ctx, name)
	return e.Queue, err
}

// resolveSNS reads the catalog log to its end, and returns an SNS entry. It completes an unfinished creation.
func (r *resolver) resolveSNS(ctx context.Context, name string) (replica.Entry, error) {
	if err := r.log.CatchUp(ctx); err != nil {
		return replica.Entry{}, err
	}
	switch e, ok := r.log.Entry(name); {
	case !ok:
		return replica.Entry{}, ErrNotFound
	case e.Bound:
		return e, nil
	default: // the gateway that is creating the entry has not finished
		return r.creator.provision(ctx, e)
	}
}

// Cached returns a fully created SNS topic or subscription from memory. For a subscription, start holds its first offset
// in each partition, and must not be modified.
func (s SNS) Cached(name string) (q Queue, start map[int64]int64, ok bool) {
	e, ok := s.log.Entry(name)
	if !ok || !e.Bound || e.SNS == nil {
		return Queue{}, nil, false
	}
	return e.Queue, e.SNS.Start, true
}

// Delivery returns a fully created subscription from memory, with its start offsets and conversion stage.
func (s SNS) Delivery(name string) (q Queue, d snsentry.Delivery, ok bool) {
	e, ok := s.log.Entry(name)
	if !ok || !e.Bound || !e.IsSubscription() {
		return Queue{}, snsentry.Delivery{}, false
	}
	return e.Queue, e.SNS.Delivery(), true
}

// Subscriptions iterates, in order, over the fully created subscriptions whose names have the prefix. Unlike List it
// allocates nothing for them. It holds the catalog's lock, so the loop must not call the Catalog.
func (s SNS) Subscriptions(prefix string) iter.Seq2[Queue, snsentry.Delivery] {
	view := s.log.View
	return func(yield func(Queue, snsentry.Delivery) bool) {
		view.VisitSNS(prefix, func(e replica.Entry) bool {
			if !e.Bound || !e.IsSubscription() {
				return true
			}
			return yield(e.Queue, e.SNS.Delivery())
		})
	}
}

type (
	// Subscription is a fully created subscription.
	Subscription = replica.Subscription
	// Revision counts the changes of subscriptions in this process. The zero value precedes all of them.
	Revision = replica.Revision
)

// SubscriptionChanges returns how the subscriptions whose names have the prefix have changed after a revision, as far as
// Catalog.Position has advanced. known must yield the names in the caller's copy, and must not call the Catalog.
func (s SNS) SubscriptionChanges(prefix string, since Revision, known iter.Seq[string]) replica.SubscriptionChanges {
	return s.log.SubscriptionChanges(prefix, since, known)
}

// List returns the fully created SNS topics and subscriptions whose names have the prefix and sort after the given
// name, in order and up to limit.
func (s SNS) List(prefix, after string, limit int) []Queue {
	return s.log.SNSEntries(prefix, after, limit)
}

// Check verifies on the server that the entry's topic and consumer still exist, like Catalog.Check.
func (s SNS) Check(ctx context.Context, name string) error {
	e, err := s.resolver.resolve(ctx, name)
	if err != nil {
		return err
	}
	alive, err := s.verifier.verify(ctx, e)
	if err == nil && !alive {
		err = ErrNotFound
	}
	return err
}

// DeleteIncarnation deletes the subscription q. It returns ErrNotFound if q has been deleted, even if another
// subscription has its name.
func (s SNS) DeleteIncarnation(ctx context.Context, q Queue) error {
	e, err := s.log.ConfirmIncarnation(ctx, replica.Entry{Queue: q})
	if err == nil {
		_, err = s.deleter.delete(ctx, e, nil)
	}
	return err
}

// Delete deletes an SNS topic or subscription, with the errors of Catalog.Delete. The record that deletes a topic
// deletes its subscriptions too. If ctx ends early, the periodic scan removes their remaining consumers and journals.
func (s SNS) Delete(ctx context.Context, name string) error {
	e, err := s.resolver.catchUpAndResolve(ctx, name)
	if err != nil {
		return err
	}
	if _, err := s.deleter.deleteResolved(ctx, e, &ydb.Description{}, s.deleter.keepsTopic(&e)); err != nil {
		return err
	}
	topic, queue := snsentry.Split(name)
	if queue != "" {
		return nil
	}
	deleting := s.log.Deletions()
	var cleanup errgroup.Group
	cleanup.SetLimit(deletesAtOnce)
	for i := range deleting {
		if strings.HasPrefix(deleting[i].Name, snsentry.SubscriptionsOf(topic)) {
			cleanup.Go(func() error { return s.deleter.finishDelete(ctx, deleting[i], false) })
		}
	}
	if err := cleanup.Wait(); err != nil {
		s.logger.LogAttrs(ctx, slog.LevelWarn, "cannot remove the subscriptions of a deleted SNS topic; will retry",
			slog.String("sns_topic", topic), slog.Any("error", err))
	}
	return nil
}

// errNoTopic is the error for an entry that needs an existing topic and does not find it.
func errNoTopic(topic string) error {
	return fmt.Errorf("%w: the YDB topic %s does not exist", ErrRejected, topic)
}

// SameQueue reports whether two names are spellings of one queue, which need not exist.
func (s SNS) SameQueue(a, b string) bool { return s.ShortName(a) == s.ShortName(b) }

// ShortName returns the spelling of a queue's name that omits the default consumer.
func (s SNS) ShortName(queue string) string { return strings.TrimSuffix(queue, "@"+s.names.Consumer) }

// HasQueue is [Catalog.Has] for any spelling of a queue's name. It does not ask the server.
func (s SNS) HasQueue(name string) bool {
	if s.log.Has(name) {
		return true
	}
	canonical, _, _, err := s.names.Parse(name)
	return err == nil && s.log.Has(canonical)
}

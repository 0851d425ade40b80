package topics

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// Subscription is a subscription at one point in time. Its map is shared and must not be modified.
type Subscription struct {
	// ID is the UUID in the subscription's ARN.
	ID string
	// Topic and Queue are names. The queue need not exist.
	Topic, Queue string
	Attributes   map[string]string
}

func subscriptionOf(q catalog.Queue) Subscription {
	topic, queue := entry.Split(q.Name)
	return Subscription{ID: entry.ID(q.Consumer), Topic: topic, Queue: queue, Attributes: withoutHidden(q.Attributes)}
}

// Cursor returns the subscription's pagination key for [Service.Subscriptions].
func (s Subscription) Cursor() string { return s.Topic + ":" + s.Queue }

func (s Subscription) entryName() string { return entry.Subscription(s.Topic, s.Queue) }

// Subscribe subscribes a queue, given by its canonical name, to a topic. If it is subscribed already,
// Subscribe returns that subscription with created set to false.
func (s *Service) Subscribe(ctx context.Context, topic, queue string, attributes map[string]string) (sub Subscription, created bool, err error) {
	ctx, unlock, err := s.lockTargets(ctx, topic)
	if err != nil {
		return Subscription{}, false, err
	}
	defer unlock()
	if err := s.checkTargets(ctx, topic, queue, attributes); err != nil {
		return Subscription{}, false, err
	}
	name := entry.Subscription(topic, queue)
	shared := func() error {
		if _, _, exists := s.entries.Cached(name); exists {
			return nil
		}
		return s.checkSharedTopics(topic, queue, attributes)
	}
	if shared() != nil { // the conflicting subscription may have been deleted through another gateway
		if err := cmp.Or(s.entries.CatchUp(ctx), shared()); err != nil {
			return Subscription{}, false, err
		}
	}

	attributes = s.denials.withNew(name, nil, attributes, queue, s.deadLetterQueue(attributes))
	q, created, err := s.entries.Create(ctx, catalog.CreateRequest{Name: name, Attributes: attributes}, "")
	if err != nil || !created {
		return subscriptionOf(q), created, err
	}

	undo := func() error { return s.entries.DeleteIncarnation(ctx, q) }
	if err := s.recheckTargets(ctx, &q, undo); err != nil {
		return Subscription{}, false, err
	}
	return subscriptionOf(q), true, nil
}

// Subscription returns a subscription. It asks the server only if the ID is unknown.
func (s *Service) Subscription(ctx context.Context, topic, id string) (Subscription, error) {
	q, err := s.subscriptionEntry(ctx, topic, id)
	return subscriptionOf(q), err
}

func (s *Service) subscriptionEntry(ctx context.Context, topic, id string) (catalog.Queue, error) {
	for _, wait := range []func(context.Context) error{s.opts.Catalog.Await, s.entries.CatchUp} {
		if err := wait(ctx); err != nil {
			return catalog.Queue{}, err
		}
		if q, known := s.knownEntry(topic, id); known {
			return q, nil
		}
	}
	return catalog.Queue{}, catalog.ErrNotFound
}

// KnownSubscription is like [Service.Subscription], but reads only memory.
func (s *Service) KnownSubscription(topic, id string) (_ Subscription, known bool) {
	q, known := s.knownEntry(topic, id)
	return subscriptionOf(q), known
}

func (s *Service) knownEntry(topic, id string) (_ catalog.Queue, known bool) {
	name := s.index.nameOf(id)
	q, _, exists := s.entries.Delivery(name)
	if !exists || entry.ID(q.Consumer) != id || !strings.HasPrefix(name, entry.SubscriptionsOf(topic)) {
		return catalog.Queue{}, false
	}
	return q, true
}

// Subscriptions returns one page of a topic's subscriptions, starting after the given pagination key
// (Subscription.Cursor). An empty topic name lists all topics.
func (s *Service) Subscriptions(ctx context.Context, topic, after string, limit int) ([]Subscription, error) {
	prefix := entry.Subscriptions
	err := s.opts.Catalog.Await(ctx)
	if topic != "" && err == nil {
		prefix = entry.SubscriptionsOf(topic)
		_, err = s.Topic(ctx, topic)
	}
	if err != nil {
		return nil, err
	}
	var list []Subscription
	for _, q := range s.entries.List(prefix, entry.Subscriptions+after, limit) {
		list = append(list, subscriptionOf(q))
	}
	return list, nil
}

// SubscriptionsOfQueue returns the names that a queue's subscriptions have in the catalog. It reads only memory.
func (s *Service) SubscriptionsOfQueue(queue string) []string { return s.index.ofQueue(queue) }

// SubscribedBy returns the sorted names of the topics that a queue is subscribed to. It reads only memory.
func (s *Service) SubscribedBy(queue string) (topics []string) {
	for _, name := range s.SubscriptionsOfQueue(queue) {
		topic, _ := entry.Split(name)
		topics = append(topics, topic)
	}

	slices.Sort(topics)
	return slices.Compact(topics)
}

// UpdateSubscription sets the attributes that the callback returns. An empty value removes an attribute. Messages that
// were published before the call keep their filter policy and their format.
func (s *Service) UpdateSubscription(ctx context.Context, topic, id string, change func(Subscription) (map[string]string, error)) (Subscription, error) {
	known, err := s.subscriptionEntry(ctx, topic, id)
	if err != nil {
		return Subscription{}, err
	}
	ctx, unlock, err := s.lockTargets(ctx, topic)
	if err != nil {
		return Subscription{}, err
	}
	defer unlock()
	facts, stop := s.prefetchFacts(ctx, &known)
	defer stop()

	var undo func() error // set if the subscription gets a dead-letter queue
	q, err := s.opts.Catalog.Update(ctx, known.Name, func(q catalog.Queue) (catalog.Edit, error) {
		now := subscriptionOf(q)
		if now.ID != id {
			return catalog.Edit{}, catalog.ErrNotFound // a newer subscription of the same queue has replaced this subscription
		}
		set, err := change(now)
		if err == nil {
			set, err = s.withHistory(ctx, &q, set, facts)
		}
		edit := catalog.Edit{Set: set, DependsOn: historyDependsOn(set)}
		if err != nil || s.deadLetterQueue(set) == "" {
			return edit, err
		}
		if s.deadLetterQueue(q.Attributes) == "" {
			edit.Set = s.denials.withNew(q.Name, q.Attributes, set, s.deadLetterQueue(set))
		}
		if _, records := edit.Set[attrDenials]; records {
			edit.DependsOn = append(edit.DependsOn, attrDenials)
		}
		undo = func() error { return s.restoreRedrivePolicy(ctx, &q, set[sns.AttrRedrivePolicy]) }
		return edit, cmp.Or(s.checkTargets(ctx, topic, now.Queue, set), s.checkSharedTopics(topic, now.Queue, set))
	})
	if err == nil && undo != nil {
		err = s.recheckTargets(ctx, &q, undo)
	}
	return subscriptionOf(q), err
}

// Unsubscribe deletes the subscription with this ID, and never a later one of the same queue. It does not wait for
// undelivered messages, as broker.Broker.Unsubscribe does.
func (s *Service) Unsubscribe(ctx context.Context, topic, id string) error {
	q, err := s.subscriptionEntry(ctx, topic, id)
	if err != nil {
		return err
	}
	return s.entries.DeleteIncarnation(ctx, q)
}

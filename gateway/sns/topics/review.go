package topics

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
)

// A review brings this gateway's deliveries in line with the catalog. After a change, it visits only the changed SNS
// topics, so that the time to create or delete many topics grows linearly.

// dueTopics holds the SNS topics that the next review must visit. The zero value is empty.
type dueTopics struct {
	mu    sync.Mutex
	all   bool
	names map[string]bool
	// deleted is set from a deletion until the next full review, which frees the state of deleted topics.
	deleted bool
}

// note records a change of the named catalog entry.
func (d *dueTopics) note(entryName string, deleted bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.deleted = d.deleted || deleted
	if d.names == nil {
		d.names = make(map[string]bool)
	}
	topic, _ := entry.Split(entryName)
	d.names[topic] = true
}

func (d *dueTopics) addAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.all = true
	d.names = nil
}

// take returns the due topics, and forgets them.
func (d *dueTopics) take() (names []string, all bool) {
	d.mu.Lock()
	defer d.mu.Unlock()

	names = slices.Sorted(maps.Keys(d.names))
	all = d.all
	d.names = nil
	d.all = false
	d.deleted = d.deleted && !all
	return names, all
}

// awaitsFullReview reports whether the state of a deleted topic may be left to free.
func (d *dueTopics) awaitsFullReview() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.deleted
}

// run reviews the deliveries after each change, and periodically. It returns when no subscriptions are left, and the
// state of deleted topics is freed.
func (s *Service) run() {
	if s.opts.NoDeliveries || s.opts.Catalog.Await(s.lifetime) != nil {
		return
	}
	ticker := time.NewTicker(reviewInterval)
	defer ticker.Stop()

	owners := s.opts.Homes.Changed()
	for s.lifetime.Err() == nil {
		if names, all := s.due.take(); all {
			s.reviewAll()
		} else {
			s.reviewChanged(names)
		}
		if !s.hasSubscriptions(entry.Subscriptions) && !s.due.awaitsFullReview() {
			return
		}

		retry.Wait(s.lifetime, reviewPause, nil)
		select {
		case <-s.changes:
		case <-owners:
			owners = s.opts.Homes.Changed()
			s.due.addAll()
		case <-ticker.C:
			s.due.addAll()
		case <-s.lifetime.Done():
		}
	}
}

func (s *Service) hasSubscriptions(prefix string) bool {
	return len(s.entries.List(prefix, "", 1)) > 0
}

// reviewAll reviews every SNS topic, and frees the state of the deleted ones.
func (s *Service) reviewAll() {
	s.mu.Lock()
	gone := maps.Clone(s.fanOuts)
	s.mu.Unlock()

	var lost []string
	for _, q := range s.entries.List(entry.Topics, "", math.MaxInt) {
		delete(gone, q.Incarnation)
		if s.reviewTopic(&q) {
			lost = append(lost, q.Name)
		}
		if s.owns(&q) {
			s.tidier.request(q.Name)
		}
	}

	s.mu.Lock()
	maps.DeleteFunc(s.fanOuts, func(incarnation uint64, _ *fanout.Topic) bool { return gone[incarnation] != nil })
	s.mu.Unlock()

	s.checkLost(lost)
	s.reviewOwnConsumers()
}

// owns reports whether this gateway owns an SNS topic.
func (s *Service) owns(topic *catalog.Queue) bool {
	spec := specOf(topic, consumer.Settings{})
	return s.opts.Homes.Here(spec.Key())
}

// reviewChanged reviews the named SNS topics.
func (s *Service) reviewChanged(names []string) {
	var lost []string
	hasOwnConsumers := len(s.routers()) > 0
	for _, name := range names {
		q, _, exists := s.entries.Cached(entry.Topic(name))
		if exists && s.reviewTopic(&q) {
			lost = append(lost, q.Name)
		}
		hasOwnConsumers = hasOwnConsumers || len(s.index.withOwnConsumer(entry.SubscriptionsOf(name))) > 0
	}

	s.checkLost(lost)
	if hasOwnConsumers {
		s.reviewOwnConsumers()
	}
}

// reviewTopic starts the delivery of an SNS topic if it has subscriptions and this gateway owns it. It reports whether
// the topic's consumer had stopped unexpectedly. It need not stop a topic that has moved to another gateway, because
// package consumer does.
func (s *Service) reviewTopic(q *catalog.Queue) (lost bool) {
	s.mu.Lock()
	f := s.fanOuts[q.Incarnation]
	s.mu.Unlock()

	t := topicOf(*q)
	if f == nil && !s.hasSubscriptions(entry.SubscriptionsOf(t.Name)) {
		return false
	}
	spec := s.Spec(&t)
	if !s.opts.Homes.Here(spec.Key()) {
		return false
	}
	lost = f != nil && f.Busy() && !s.opts.Consumer.Open(spec)

	f = s.fanOut(q)
	f.Changed()
	if !f.Busy() {
		return lost
	}

	s.opts.Consumer.Queue(spec)
	if now, _, _ := s.entries.Cached(q.Name); now.Incarnation != q.Incarnation { // the topic was deleted meanwhile
		s.opts.Consumer.Forget(q.Topic, q.Consumer, q.Incarnation)
	}
	return lost
}

// checkLost makes the catalog check SNS topics or subscriptions whose consumers have stopped unexpectedly. If the YDB
// topic or consumer is missing, the catalog logs that, and removes the entry once the loss is confirmed.
func (s *Service) checkLost(names []string) {
	ctx, cancel := context.WithTimeout(s.lifetime, lookupTimeout)
	defer cancel()
	for _, name := range names {
		_ = s.entries.Check(ctx, name)
	}
}

// Release 0.3 stored each subscription with a dedicated YDB consumer. This file finds such subscriptions in the catalog,
// and serves them until they are converted to share the SNS topic's consumer.

package topics

import (
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// configureOwnConsumers applies the settings of a topic to the dedicated consumers of its subscriptions.
func (s *Service) configureOwnConsumers(topic string) {
	for _, sub := range s.index.withOwnConsumer(entry.SubscriptionsOf(topic)) {
		s.opts.Consumer.Configure(s.subscriptionSpec(&sub))
	}
}

// reviewOwnConsumers starts and configures the dedicated YDB consumers of this gateway's legacy subscriptions.
// Package consumer stops those that move to another gateway.
func (s *Service) reviewOwnConsumers() {
	all := s.index.withOwnConsumer(entry.Subscriptions)
	before := s.routers()
	open := make(map[uint64]*router)
	gatesBefore := s.converter.open()
	gates := make(map[uint64]*gate)
	var lost []string

	for i := range all {
		q := &all[i]
		spec := s.subscriptionSpec(q)
		r := before[q.Incarnation]
		g := gatesBefore[q.Incarnation]

		if !s.opts.Homes.Here(spec.Key()) {
			if r != nil && s.opts.Consumer.Open(spec) {
				// The subscription is moving to another gateway. Keep its state, because its consumer continues if it moves back in time.
				open[q.Incarnation] = r
				gates[q.Incarnation] = g
			}
			continue
		}

		if r == nil {
			r = s.newRouter(q)
			if r == nil {
				continue
			}
			g = &gate{Router: r, entries: s.entries, sub: *q, seen: make(map[int64]bool)}
		} else if !s.opts.Consumer.Open(spec) {
			lost = append(lost, q.Name)
		}

		open[q.Incarnation] = r
		gates[q.Incarnation] = g
		spec.Relay = g
		s.opts.Consumer.Queue(spec)
	}

	s.mu.Lock()
	s.open = open
	s.mu.Unlock()
	s.converter.setOpen(gates)

	for incarnation, g := range gatesBefore {
		// Stop the dedicated consumer of a subscription that was deleted or migrated. The previous pass may have started it
		// just after that change.
		if d, ok := g.delivery(); !ok || d.Stage == entry.Cursor {
			s.opts.Consumer.Forget(g.sub.Topic, g.sub.Consumer, incarnation)
		}
	}

	s.checkLost(lost)
}

// routers returns the legacy subscriptions that this gateway delivers. The map must not be modified.
func (s *Service) routers() map[uint64]*router {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open
}

// subscriptionSpec returns the consumer.Spec of a subscription's dedicated consumer, with Relay unset.
func (s *Service) subscriptionSpec(q *catalog.Queue) consumer.Spec {
	name, _ := entry.Split(q.Name)
	spec := specOf(q, consumer.Settings{
		Retention:     time.Duration(api.QueueInt(q.Attributes, api.AttrRetention)) * time.Second,
		ExpiredBefore: q.ExpiredBefore, RetentionRaised: q.RetentionRaised,
	})
	spec.PerGroup = s.perGroup(entry.Topic(name))
	return spec
}

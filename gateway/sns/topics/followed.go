package topics

import (
	"context"
	"maps"
	"slices"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/fanout"
	"sqsgate/internal/sns/entry"
)

// Spec returns the consumer.Spec of an SNS topic. That consumer deduplicates the messages of a FIFO
// topic, and passes all messages to the subscriptions.
func (s *Service) Spec(t *Topic) consumer.Spec {
	spec := specOf(&t.Entry, consumer.Settings{})
	spec.PerGroup = s.perGroup(t.Entry.Name)
	spec.Follower = s.fanOut(&t.Entry)
	return spec
}

// fanOut returns the fanout.Topic that delivers a topic's messages. Every call returns the same instance.
func (s *Service) fanOut(topic *catalog.Queue) *fanout.Topic {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.fanOuts[topic.Incarnation]
	if f == nil {
		q := *topic
		source := &source{s: s, topic: q, parsed: make(map[string]parsedEntry)}
		f = fanout.New(fanout.Options{
			Path: q.Topic, Source: source, Budget: s.budget, Pool: s.opts.Pool, Clock: s.opts.Clock, FIFO: q.FIFO, Encodings: s.opts.Encodings,
			MessageID:      func(partition, offset int64) string { return q.MessageID(s.opts.Database, partition, offset) },
			SequenceNumber: q.SequenceNumber,
			Wrote:          s.opts.Consumer.Wrote,
		})
		s.fanOuts[q.Incarnation] = f
	}
	return f
}

type source struct {
	s        *Service
	topic    catalog.Queue
	revision catalog.Revision
	parsed   map[string]parsedEntry // the subscriptions that Changes has reported, by name
}

// parsedEntry is a subscription with the stored values that its settings were parsed from.
type parsedEntry struct {
	*fanout.Entry
	attributes    map[string]string
	expiredBefore time.Time
}

// Version implements fanout.Source.
func (o *source) Version() int64 { return o.s.opts.Catalog.Position() }

// Confirm implements fanout.Source.
func (o *source) Confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return o.s.entries.CatchUp(ctx)
}

// Changes implements fanout.Source.
func (o *source) Changes() map[uint64]*fanout.Entry {
	topic, _ := NameOf(o.topic.Name)
	stored := o.s.entries.SubscriptionChanges(entry.SubscriptionsOf(topic), o.revision, maps.Keys(o.parsed))
	o.revision = stored.Revision

	// Check the topic last. If it was recreated meanwhile, the subscriptions just read may belong to the new
	// topic.
	if now, _, _ := o.s.entries.Cached(o.topic.Name); now.Incarnation != o.topic.Incarnation {
		o.revision = 0
		stored.Present = nil
		stored.Absent = slices.Collect(maps.Keys(o.parsed))
	}

	changes := make(map[uint64]*fanout.Entry)
	remove := func(name string) {
		if before, known := o.parsed[name]; known {
			changes[before.ID] = nil
			delete(o.parsed, name)
		}
	}
	for _, name := range stored.Absent {
		remove(name)
	}
	for i := range stored.Present {
		sub := &stored.Present[i]
		before := o.parsed[sub.Name]
		remove(sub.Name)
		if sub.Delivery.Stage != entry.OwnConsumer {
			now := o.parse(sub, before)
			o.parsed[sub.Name] = now
			changes[now.ID] = now.Entry
		}
	}
	return changes
}

// parse returns the entry of a subscription. It reuses what is unchanged in before, which is the last entry of that name,
// or the zero value.
func (o *source) parse(sub *catalog.Subscription, before parsedEntry) parsedEntry {
	d := sub.Delivery
	e := &fanout.Entry{ID: sub.Incarnation, Held: d.Stage != entry.Cursor, Blocks: d.Blocks, Start: startOf(d)}

	known := before.Entry != nil && before.ID == e.ID
	if known {
		e.Subscription = before.Subscription
	} else {
		e.Subscription = o.s.newSubscription(&sub.Queue)
	}
	if known && maps.Equal(before.attributes, sub.Attributes) && before.expiredBefore.Equal(sub.ExpiredBefore) {
		e.Settings = before.Settings
	} else {
		e.Settings = o.s.settingsOf(&sub.Queue)
	}
	return parsedEntry{Entry: e, attributes: sub.Attributes, expiredBefore: sub.ExpiredBefore}
}

// startOf returns a function that gives a subscription's first offset in each partition.
func startOf(d entry.Delivery) func(partition int64) int64 {
	return func(partition int64) int64 { return max(d.Start[partition], d.Cut[partition]) }
}

package topics

import (
	"context"
	"maps"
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
		f = fanout.New(fanout.Options{
			Path: q.Topic, Source: &source{s: s, topic: q}, Budget: s.budget, Pool: s.opts.Pool, Clock: s.opts.Clock, FIFO: q.FIFO, Encodings: s.opts.Encodings,
			MessageID:      func(partition, offset int64) string { return q.MessageID(s.opts.Database, partition, offset) },
			SequenceNumber: q.SequenceNumber,
			Wrote:          s.opts.Consumer.Wrote,
		})
		s.fanOuts[q.Incarnation] = f
	}
	return f
}

type source struct {
	s      *Service
	topic  catalog.Queue
	parsed map[uint64]parsedEntry // the result of the last Entries, by incarnation
}

// parsedEntry is a subscription with the stored values that its settings were parsed from.
type parsedEntry struct {
	*fanout.Entry
	stage         entry.Stage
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

// Entries implements fanout.Source.
func (o *source) Entries() (list []*fanout.Entry) {
	name, _ := NameOf(o.topic.Name)
	before := o.parsed
	o.parsed = make(map[uint64]parsedEntry, len(before))
	list = make([]*fanout.Entry, 0, len(before))
	var changed []catalog.Queue // parsed after the loop, which holds the catalog's lock
	for q, d := range o.s.entries.Subscriptions(entry.SubscriptionsOf(name)) {
		if d.Stage == entry.OwnConsumer {
			continue
		}
		p, known := before[q.Incarnation]
		same := known && maps.Equal(p.attributes, q.Attributes) && p.expiredBefore.Equal(q.ExpiredBefore)
		if !same || p.stage != d.Stage {
			e := &fanout.Entry{ID: q.Incarnation, Held: d.Stage != entry.Cursor, Blocks: d.Blocks, Start: startOf(d)}
			if known {
				e.Subscription = p.Subscription
				e.Settings = p.Settings
			}
			p = parsedEntry{e, d.Stage, q.Attributes, q.ExpiredBefore}
		}
		if !same {
			changed = append(changed, q)
		}
		o.parsed[p.ID] = p
		list = append(list, p.Entry)
	}
	for i := range changed {
		e := o.parsed[changed[i].Incarnation]
		e.Settings = o.s.settingsOf(&changed[i])
		if e.Subscription == nil {
			e.Subscription = o.s.newSubscription(&changed[i])
		}
	}
	// Check the topic last. If it was recreated meanwhile, the subscriptions just read may belong to the new
	// topic.
	if now, _, _ := o.s.entries.Cached(o.topic.Name); now.Incarnation != o.topic.Incarnation {
		return nil
	}
	return list
}

// startOf returns a function that gives a subscription's first offset in each partition.
func startOf(d entry.Delivery) func(partition int64) int64 {
	return func(partition int64) int64 { return max(d.Start[partition], d.Cut[partition]) }
}

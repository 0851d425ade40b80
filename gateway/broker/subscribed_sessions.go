package broker

import (
	"context"
	"sync"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
)

// An SNS topic with a subscription stays loaded, so it never frees its sessions. Such topics must leave 1/sendShare of
// the topic server's sessions to sends, receives and deliveries.
const sendShare = 4

// describeWait bounds the wait for the partition count of one topic.
const describeWait = time.Second

// firstSubscribes counts the Subscribe calls in flight that are about to load an SNS topic. The zero value is empty.
type firstSubscribes struct {
	mu      sync.Mutex
	byTopic map[string]int
	// described holds the partition counts of the subscribed SNS topics that use an existing YDB topic, by incarnation.
	described map[uint64]int64
}

// ReserveSessions rejects the first subscription of an SNS topic if the loaded topic would use up the sessions of sends.
// Further subscriptions keep no session. Call done when the subscription is stored, or has failed.
func (b *Broker) ReserveSessions(ctx context.Context, topic string) (done func(), err error) {
	if len(b.Catalog.SNS().List(entry.SubscriptionsOf(topic), "", 1)) > 0 {
		return func() {}, nil
	}
	limit := b.opts.Conn.SessionLimit(ctx)
	if limit <= 0 {
		return func() {}, nil
	}

	f := &b.subscribing
	f.mu.Lock()
	defer f.mu.Unlock()
	if needed := b.sessionsWith(ctx, topic); needed > limit-limit/sendShare {
		return nil, api.Errorf(api.OverLimit, "With this subscription, SNS topics would keep %d of the topic server's %d sessions, "+
			"which leaves too few for sends. Raise topicd.limits.sessions, or delete unused topics.", needed, limit)
	}

	if f.byTopic == nil {
		f.byTopic = make(map[string]int)
	}
	f.byTopic[topic]++
	return func() { f.end(topic) }, nil
}

func (f *firstSubscribes) end(topic string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.byTopic[topic]--
	if f.byTopic[topic] == 0 {
		delete(f.byTopic, topic)
	}
}

// sessionsWith returns how many sessions the subscribed topics keep once one more has a subscription. Each keeps up to two
// for each partition, and one more. b.subscribing.mu is held.
func (b *Broker) sessionsWith(ctx context.Context, added string) (sessions int64) {
	loaded := map[string]bool{added: true}
	for topic := range b.subscribing.byTopic {
		loaded[topic] = true
	}
	for subscription := range b.Catalog.SNS().Subscriptions(entry.Subscriptions) {
		topic, _ := entry.Split(subscription.Name)
		loaded[topic] = true
	}

	described := make(map[uint64]int64) // rebuilt, so that deleted topics drop out
	for topic := range loaded {
		q, _, _ := b.Catalog.SNS().Cached(entry.Topic(topic))
		partitions := max(1, api.QueueInt(q.Attributes, api.AttrMinActivePartitions))
		if q.Attributes[sns.AttrYdbTopic] != "" {
			described[q.Incarnation] = b.describedPartitions(ctx, &q)
			partitions = max(partitions, described[q.Incarnation])
		}
		sessions += 2*partitions + 1
	}
	b.subscribing.described = described
	return sessions
}

// describedPartitions returns the number of active partitions of an existing YDB topic, or 0 if it cannot be described.
// b.subscribing.mu is held.
func (b *Broker) describedPartitions(ctx context.Context, q *catalog.Queue) int64 {
	if known := b.subscribing.described[q.Incarnation]; known > 0 {
		return known
	}

	ctx, cancel := context.WithTimeout(ctx, describeWait)
	defer cancel()
	load, _ := b.Catalog.TopicLoad(ctx, q) // An estimate must not fail a Subscribe.
	return load.Active
}

package broker

import (
	"context"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
)

// AgeAbove looks for a pending message older than the limit in a queue or subscription, and returns its age, or 0 if
// there is none. It reads the stored state, so it works at any gateway. The caller must first wait for
// [catalog.Catalog.AwaitClock] to report true.
func (b *Broker) AgeAbove(ctx context.Context, q *catalog.Queue, limit time.Duration) (time.Duration, error) {
	now := b.Clock.Server()
	sent, err := b.sentBefore(ctx, q, now.Add(-limit))
	if err != nil || sent.IsZero() {
		return 0, err
	}
	return now.Sub(sent), nil
}

// AgedSources returns the standard queues whose redrive policies lead to q's topic, directly or through other queues.
// Their dead letters keep the original send time, and so may already be old when they arrive.
func (b *Broker) AgedSources(q *catalog.Queue) (sources []catalog.Queue) {
	if q.FIFO || entry.Is(q.Name) {
		return nil
	}

	byTarget := map[string][]catalog.Queue{} // by the path of the target's topic
	for source := range b.All {
		policy, err := api.ParseRedrive(source.Attributes[api.AttrRedrivePolicy])
		if err == nil && policy.MaxReceive > 0 && !source.FIFO && source.Name != q.Name {
			topic, _ := b.topicOf(b.NameOfARN(policy.TargetARN))
			byTarget[topic] = append(byTarget[topic], *source)
		}
	}

	add := func(topic string) {
		sources = append(sources, byTarget[topic]...)
		delete(byTarget, topic) // Policies can form a cycle.
	}
	add(q.Topic)
	for i := 0; i < len(sources); i++ {
		add(sources[i].Topic)
	}
	return sources
}

func (b *Broker) sentBefore(ctx context.Context, q *catalog.Queue, limit time.Time) (time.Time, error) {
	if entry.Is(q.Name) {
		return b.Topics.PublishedBefore(ctx, q.Name, limit)
	}

	deadLetters := false
	for target := range b.DeadLetterQueues() {
		deadLetters = deadLetters || SameTopic(target, q.Name)
	}

	type result struct {
		sent time.Time
		err  error
	}
	results := b.QueueOf(q).eachShard(func(shard *Queue) result {
		sent, err := b.Consumer.SentBefore(ctx, shard.spec, limit, deadLetters)
		return result{sent, err}
	})
	for _, r := range results {
		if r.err != nil || !r.sent.IsZero() {
			return r.sent, r.err
		}
	}
	return time.Time{}, nil
}
